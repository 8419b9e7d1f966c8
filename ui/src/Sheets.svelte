<!-- @component Sheets over the page: search, keyboard shortcuts, notices, guides, the dialog Add,
     and the plan of a join. -->
<script lang="ts">
  import PathChooser from "$features/files/PathChooser.svelte";
  import PastNotices from "$features/frame/PastNotices.svelte";
  import GuideSheet from "$features/guides/GuideSheet.svelte";
  import JoinPlan from "$features/pairing/JoinPlan.svelte";
  import KeysSheet from "$features/palette/KeysSheet.svelte";
  import Palette from "$features/palette/Palette.svelte";
  import { keyedActions } from "$lib/state/actions";
  import { cluster } from "$lib/state/cluster.svelte";
  import { pathPrompt } from "$lib/state/files.svelte";
  import { joining } from "$lib/state/joining.svelte";
  import { link } from "$lib/state/link.svelte";
  import { guideEntries, type PaletteEntry, paletteEntries, readEntries } from "$lib/state/palette";
  import { route, setQuery } from "$lib/state/route.svelte";
  import { closeSheet, currentSheet } from "$lib/state/ui.svelte";
  import { VERBS } from "$lib/state/verbs";

  import AddSheet from "./AddSheet.svelte";

  /** Objects that are read when the search opens. */
  let objects = $state.raw<readonly PaletteEntry[]>([]);
  let isReadingObjects = $state(false);
  let guides = $state.raw<readonly PaletteEntry[]>([]);

  const prompt = $derived(pathPrompt());
  const guide = $derived(route().query["guide"]);

  $effect(() => {
    if (currentSheet() !== "palette") return;

    void guideEntries().then((entries) => (guides = entries));

    isReadingObjects = true;
    void readEntries().then((entries) => {
      objects = entries;
      isReadingObjects = false;
    });
  });
</script>

{#if currentSheet() === "palette"}
  <Palette
    entries={[...paletteEntries(), ...objects, ...guides]}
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

{#if guide !== undefined}<GuideSheet {guide} onclose={() => setQuery({ guide: null })} />{/if}

{#if joining.plan}
  <JoinPlan plan={joining.plan} onanswer={(confirmed) => joining.answer(confirmed)} />
{/if}

{#if prompt}<PathChooser {prompt} />{/if}
