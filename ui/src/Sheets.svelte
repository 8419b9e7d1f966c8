<!-- @component Sheets over the page: search, keyboard shortcuts, notices, the start of an agent, and the
     plan of a join. -->
<script lang="ts">
  import CreateAgent from "$features/agents/CreateAgent.svelte";
  import PathChooser from "$features/files/PathChooser.svelte";
  import PastNotices from "$features/frame/PastNotices.svelte";
  import JoinPlan from "$features/pairing/JoinPlan.svelte";
  import { exportEntries } from "$features/palette/exports";
  import KeysSheet from "$features/palette/KeysSheet.svelte";
  import Palette from "$features/palette/Palette.svelte";
  import { count } from "$lib/format/number";
  import { keyedActions } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { startAgent } from "$lib/state/commands";
  import { pathPrompt } from "$lib/state/files.svelte";
  import { joining } from "$lib/state/joining.svelte";
  import { notify } from "$lib/state/notices.svelte";
  import { type PaletteEntry, paletteEntries, readEntries } from "$lib/state/palette";
  import { go } from "$lib/state/route.svelte";
  import { agentModel, closeSheet, currentSheet, firstTemplate } from "$lib/state/ui.svelte";
  import { VERBS } from "$lib/state/verbs";

  /** Objects that are read when the search opens. */
  let objects = $state.raw<readonly PaletteEntry[]>([]);

  const prompt = $derived(pathPrompt());

  $effect(() => {
    if (currentSheet() === "palette") void readEntries().then((entries) => (objects = entries));
  });

  function onAgentStarted(name: string, copies: number) {
    const previousModel = agentModel();
    const undo = previousModel?.edits
      ? () => startAgent(previousModel.spec, previousModel.pin, true)
      : undefined;
    closeSheet();
    notify("ok", `Starting ${copies === 1 ? name : `${count(copies)} copies of ${name}`}…`, undo);
    go({ page: "agents", id: name });
  }
</script>

{#if currentSheet() === "palette"}
  <Palette
    entries={[...paletteEntries(), ...exportEntries(document), ...objects]}
    verbs={VERBS}
    onclose={closeSheet}
  />
{:else if currentSheet() === "keys"}
  <KeysSheet actions={keyedActions()} onclose={closeSheet} />
{:else if currentSheet() === "notices"}
  <PastNotices onclose={closeSheet} />
{:else if currentSheet() === "create"}
  <CreateAgent
    first={firstTemplate()}
    model={agentModel()}
    nodes={cluster.nodes}
    known={(name) =>
      cluster.agent(name) !== undefined ||
      cluster.agents.some((agent) => agent.replica_of === name)}
    start={startAgent}
    onstarted={onAgentStarted}
    onclose={closeSheet}
  />
{/if}

{#if joining.plan}
  <JoinPlan plan={joining.plan} onanswer={(confirmed) => joining.answer(confirmed)} />
{/if}

{#if prompt}<PathChooser {prompt} />{/if}
