<!-- @component Sheets over the page: search, keyboard shortcuts, notices, the dialog Add, and the
     plan of a join. -->
<script lang="ts">
  import PathChooser from "$features/files/PathChooser.svelte";
  import PastNotices from "$features/frame/PastNotices.svelte";
  import JoinPlan from "$features/pairing/JoinPlan.svelte";
  import { exportEntries } from "$features/palette/exports";
  import KeysSheet from "$features/palette/KeysSheet.svelte";
  import Palette from "$features/palette/Palette.svelte";
  import { keyedActions } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { pathPrompt } from "$lib/state/files.svelte";
  import { joining } from "$lib/state/joining.svelte";
  import { link } from "$lib/state/link.svelte";
  import { type PaletteEntry, paletteEntries, readEntries } from "$lib/state/palette";
  import { closeSheet, currentSheet } from "$lib/state/ui.svelte";
  import { VERBS } from "$lib/state/verbs";

  import AddSheet from "./AddSheet.svelte";

  /** Objects that are read when the search opens. */
  let objects = $state.raw<readonly PaletteEntry[]>([]);
  let isReadingObjects = $state(false);

  const prompt = $derived(pathPrompt());

  $effect(() => {
    if (currentSheet() !== "palette") return;

    isReadingObjects = true;
    void readEntries().then((entries) => {
      objects = entries;
      isReadingObjects = false;
    });
  });
</script>

{#if currentSheet() === "palette"}
  <Palette
    entries={[...paletteEntries(), ...exportEntries(document), ...objects]}
    verbs={VERBS}
    loading={isReadingObjects || (link().kind === "live" && !cluster.agentsLoaded)}
    onclose={closeSheet}
  />
{:else if currentSheet() === "keys"}
  <KeysSheet actions={keyedActions()} onclose={closeSheet} />
{:else if currentSheet() === "notices"}
  <PastNotices onclose={closeSheet} />
{/if}

<AddSheet />

{#if joining.plan}
  <JoinPlan plan={joining.plan} onanswer={(confirmed) => joining.answer(confirmed)} />
{/if}

{#if prompt}<PathChooser {prompt} />{/if}
