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
  };
  let { keeps = $bindable(), folder = $bindable(), isNew }: Props = $props();
</script>

<CheckField
  label="Keep the files that it writes"
  hint="Files in the folder $COVEY_DATA follow the agent when it moves or its computer is lost."
  bind:checked={keeps}
/>
{#if keeps && isNew}
  <PathField
    label="Begin with the files of"
    kind="folder"
    hint="A folder on this computer, which is copied before the program starts. Empty: no files."
    bind:value={folder}
  />
{/if}
