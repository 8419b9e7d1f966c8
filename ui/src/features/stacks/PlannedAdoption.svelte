<!-- @component Effects of the adoption of a stack, as a part of its plan. -->
<script lang="ts">
  import Folded from "$design/Folded.svelte";
  import { pluralize } from "$lib/format/number";
  import type { Adoption } from "$lib/ipc/bindings";

  type Props = { adoption: Adoption };
  const { adoption }: Props = $props();
</script>

<section aria-label="Adoption">
  <p>
    {adoption.is_running
      ? "Covey takes a snapshot while the stack runs, and then restarts it once, on the same images and files."
      : "The stack doesn't run now. Covey starts it on its existing data."} Your folders and volumes stay
    where they are, whatever you choose below. You can release the stack to Compose later.
  </p>
  <p>
    After a reboot, the stack starts only when Covey does, so make sure that Covey starts with your
    computer. Make later changes in Covey, because <code>docker compose up</code> can take the stack
    down. In backup scripts, use <code>covey restart</code> instead of
    <code>docker compose start</code>, which can leave a service stopped. Also use
    <code>covey exec</code>
    instead of <code>docker exec</code>, which fails during a snapshot.
  </p>
  {#if adoption.differences.length > 0}
    <h3>The file differs from the containers</h3>
    <ul>
      {#each adoption.differences as sentence, index (index)}<li>{sentence}</li>{/each}
    </ul>
  {/if}
  {#each Object.entries(adoption.written_files) as [service, { paths, total }] (service)}
    <Folded open label="{service} has {pluralize(total, 'file')} outside of its volumes">
      <p>The new container starts without these files. The old container keeps them for a week.</p>
      <ul>
        {#each paths as path (path)}<li><code>{path}</code></li>{/each}
        {#if total > paths.length}<li>and {total - paths.length} more</li>{/if}
      </ul>
    </Folded>
  {/each}
</section>

<style>
  section {
    display: grid;
    gap: var(--space-2);
    margin: var(--space-2) 0;
  }

  ul {
    padding-left: var(--space-5);
    font-size: var(--text-small);
    list-style: disc;
  }
</style>
