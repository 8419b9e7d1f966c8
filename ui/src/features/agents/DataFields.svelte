<!-- @component Data folder of a new or edited agent, and the files with which it begins. -->
<script lang="ts">
  import CheckField from "$design/CheckField.svelte";
  import SyncLimits from "$features/data/SyncLimits.svelte";
  import { SYNC_HINT } from "$features/data/syncReplication";
  import PathField from "$features/files/PathField.svelte";
  import type { SpecDraft } from "$lib/ipc/protocol";

  type Props = {
    keeps: boolean;
    synchronous: boolean;
    /** Valid specification; undefined while the form has faults. */
    spec: SpecDraft | undefined;
    /** Folder that seeds the data. */
    folder: string;
    /** False for an agent that exists, whose data is never seeded. */
    isNew: boolean;
    /** True for a container with named volumes, which always keeps its data. */
    hasVolumes: boolean;
    /** True for a program without a working folder of the user. */
    worksInData: boolean;
  };
  let {
    keeps = $bindable(),
    synchronous = $bindable(),
    spec,
    folder = $bindable(),
    isNew,
    hasVolumes,
    worksInData,
  }: Props = $props();
</script>

{#if !hasVolumes}
  <CheckField
    label="Keep the files that it writes{worksInData ? '' : ' to $COVEY_DATA'}"
    hint="{worksInData
      ? 'Files in its working folder'
      : 'Only these files'} follow the agent when it moves or its computer is lost."
    bind:checked={keeps}
  />
{/if}
{#if keeps || hasVolumes}
  <CheckField label="Synchronous replication" hint={SYNC_HINT} bind:checked={synchronous} />
  <SyncLimits {spec} listsUncovered={synchronous} />
{/if}
{#if (keeps || hasVolumes) && isNew}
  <PathField
    label="Begin with the files of"
    kind="folder"
    hint={hasVolumes
      ? "A folder on this computer, with each volume's files in volumes/NAME. Leave it empty to start with the image's files."
      : "Covey copies this folder from this computer before the program starts. Leave it empty to start without files."}
    bind:value={folder}
  />
{/if}
