<!-- @component Advice that holds for every adoption, after a sentence on what happens. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Folded from "$design/Folded.svelte";
  import Note from "$design/Note.svelte";
  import Autostart from "$features/home/Autostart.svelte";
  import { checklist } from "$lib/state/checklist.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  type Props = {
    /** Computer of the stacks; undefined for this one. */
    node: string | undefined;
    children: Snippet;
  };
  const { node, children }: Props = $props();

  const id = $derived(node ?? cluster.self?.id ?? "");
  const name = $derived(cluster.nodeName(id));
  const state = $derived(checklist.setup?.autostart.find((it) => it.node === id)?.state);

  $effect(() => checklist.follow());
</script>

<section aria-label="Adoption">
  <p>
    {@render children()} Your folders and volumes stay where they are, whatever you choose below. You
    can release a stack to Compose later.
  </p>
  <p>
    A failover usually loses under 10 seconds of changes, and at most 60. A large, busy database can
    raise that; the stack's page then says so.
  </p>
  <p>
    Make later changes in Covey, because <code>docker compose up</code> can take the stack down.
  </p>
  {#if checklist.setup && state !== "boot"}
    <div class="warning">
      <Note tone="warn">
        After a reboot of {name}, an adopted stack stays off until
        {state === "login" ? "you log in there" : "Covey runs there"}.
      </Note>
      <Autostart starters={[{ id, name, state }]} />
    </div>
  {/if}
  <Folded label="If your scripts use Docker commands">
    <p>
      In backup scripts, replace <code>docker exec</code>, which fails during a snapshot, with
      <code>covey exec STACK --service SERVICE -- COMMAND</code>. Replace
      <code>docker compose stop</code> and <code>start</code>, which can leave a service off, with
      <code>covey stop STACK</code> and <code>covey start STACK</code>.
    </p>
  </Folded>
</section>

<style>
  section {
    display: grid;
    gap: var(--space-2);
    margin: var(--space-2) 0;
  }

  .warning {
    display: grid;
    justify-items: start;
    gap: var(--space-2);
    padding: var(--space-2) var(--space-3);
    border-radius: var(--radius-control);
    background: var(--color-soft-warn);
  }
</style>
