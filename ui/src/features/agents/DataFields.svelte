<!-- @component Data folder of a new or edited agent, and the files with which it begins. -->
<script lang="ts">
  import CheckField from "$design/CheckField.svelte";
  import PathField from "$features/files/PathField.svelte";

  type Props = {
    keeps: boolean;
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
{#if (keeps || hasVolumes) && isNew}
  <PathField
    label="Begin with the files of"
    kind="folder"
    hint={hasVolumes
      ? "A folder on this computer, with the files of each volume in volumes/NAME. Empty: the files of the image."
      : "A folder on this computer, which is copied before the program starts. Empty: no files."}
    bind:value={folder}
  />
{/if}
