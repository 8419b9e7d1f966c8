<!-- @component Files that were edited in the original folders of a stack, with a way to use them. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import { count } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import type { EditedFiles } from "$lib/ipc/bindings";
  import { adminReason } from "$lib/state/actions";
  import { readEdits, sendEdits } from "$lib/state/data";

  type Props = { name: string };
  const { name }: Props = $props();

  let edits = $state.raw<EditedFiles | null>(null);

  async function load() {
    const result = await readEdits(name);
    edits = result.ok ? result.value : null;
  }

  async function send() {
    await sendEdits(name);
    await load();
  }

  $effect(() => void load());
</script>

{#if edits}
  {const { paths, step, total } = $derived(edits)}
  {const label = $derived(
    step.kind === "restart" ? "Restart with these files" : "Send edited files",
  )}
  <Section title="Edited files of {name}" card>
    <ul>
      {#each paths as path (path)}<li><code>{path}</code></li>{/each}
      {#if total > paths.length}<li class="quiet">and {count(total - paths.length)} more</li>{/if}
    </ul>
    {#if step.kind === "choose"}
      <p>They can't be sent, because {step.reason}. Choose a version under the stack's Data tab.</p>
    {:else}
      <Confirm
        action={label}
        sentence="{name} restarts with the edited files. Its other data stays."
        keep="Not now"
        reason={adminReason()}
        line={commandLineOf("data.send", name)}
        onconfirm={send}
      >
        {label}
      </Confirm>
    {/if}
  </Section>
{/if}

<style>
  ul {
    margin-bottom: var(--space-2);
  }
</style>
