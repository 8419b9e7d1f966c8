<!-- @component Steps of the dialog Add, and the target of files that are dropped on the window. -->
<script lang="ts">
  import Choices from "$features/add/Choices.svelte";
  import { openDropped } from "$features/add/drop";
  import DropHint from "$features/add/DropHint.svelte";
  import CreateAgent from "$features/agents/CreateAgent.svelte";
  import Import from "$features/import/Import.svelte";
  import { count } from "$lib/format/number";
  import { cluster } from "$lib/state/cluster.svelte";
  import { startAgent } from "$lib/state/commands";
  import { onDrop } from "$lib/state/files.svelte";
  import { notify } from "$lib/state/notices.svelte";
  import { go } from "$lib/state/route.svelte";
  import { addStep, closeSheet, currentSheet, openSheet } from "$lib/state/ui.svelte";

  const step = $derived(addStep());

  // Registered before the first effect of a page, whose handler takes precedence.
  $effect.pre(() => onDrop((items) => void openDropped(items)));

  const known = (name: string) =>
    cluster.agent(name) !== undefined || cluster.agents.some((agent) => agent.replica_of === name);
  const back = () => openSheet("create");

  function onAgentStarted(name: string, copies: number) {
    const model = step.kind === "form" ? step.model : undefined;
    const undo = model?.edits ? () => startAgent(model.spec, model.pin, true) : undefined;
    closeSheet();
    const subject = copies === 1 ? name : `${count(copies)} copies of ${name}`;
    notify("ok", undo ? `Edited ${name}` : `Starting ${subject}…`, undo);
    go({ page: "agents", id: name });
  }
</script>

{#if currentSheet() === "create"}
  {#key step}
    {#if step.kind === "choice"}
      <Choices onclose={closeSheet} />
    {:else if step.kind === "import"}
      <Import first={step.file} onback={back} onclose={closeSheet} />
    {:else}
      <CreateAgent
        first={step}
        nodes={cluster.nodes}
        {known}
        onstarted={onAgentStarted}
        onback={back}
        onclose={closeSheet}
      />
    {/if}
  {/key}
{/if}

<DropHint />
