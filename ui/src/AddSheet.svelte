<!-- @component Steps of the dialog Add, and the target of files that are dropped on the window. -->
<script lang="ts">
  import Choices from "$features/add/Choices.svelte";
  import { openDropped } from "$features/add/drop";
  import DropHint from "$features/add/DropHint.svelte";
  import CreateAgent from "$features/agents/CreateAgent.svelte";
  import Import from "$features/import/Import.svelte";
  import AddStack from "$features/stacks/AddStack.svelte";
  import { cluster } from "$lib/state/cluster.svelte";
  import { onDrop } from "$lib/state/files.svelte";
  import { go } from "$lib/state/route.svelte";
  import { addStep, closeSheet, currentSheet, openSheet } from "$lib/state/ui.svelte";

  const step = $derived(addStep());

  // Registered before the first effect of a page, whose handler takes precedence.
  $effect.pre(() => onDrop((items) => void openDropped(items)));

  const known = (name: string) =>
    cluster.agent(name) !== undefined || cluster.agents.some((agent) => agent.replica_of === name);
  const back = () => openSheet("create");
</script>

{#if currentSheet() === "create"}
  {#key step}
    {#if step.kind === "choice"}
      <Choices onclose={closeSheet} />
    {:else if step.kind === "stack"}
      <AddStack first={step.text ?? ""} onback={back} onclose={closeSheet} />
    {:else if step.kind === "import"}
      <Import first={step.file} onback={back} onclose={closeSheet} />
    {:else}
      <CreateAgent
        first={step}
        nodes={cluster.nodes}
        {known}
        onstarted={(id) => go({ page: "agents", id })}
        onback={back}
        onclose={closeSheet}
      />
    {/if}
  {/key}
{/if}

<DropHint />
