<!-- @component Button that puts one path of a snapshot back, after a confirmation. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import { shortSnapshot } from "$lib/format/data";
  import { commandLineOf, shellQuote } from "$lib/format/shell";
  import { restore } from "$lib/state/data";
  import { fileLabel, pathLabel } from "$lib/state/dataPaths";

  type Props = {
    name: string;
    /** Id and time of the snapshot. */
    id: string;
    when: string;
    path: string;
    reason: string | null;
    onstart: () => void;
  };
  const { name, id, when, path, reason, onstart }: Props = $props();

  function onconfirm() {
    void restore(name, id, when, path);
    onstart();
  }
</script>

<Confirm
  action="Restore {fileLabel(name, path)}"
  sentence="Stops {name}, puts back {pathLabel(
    name,
    path,
  )} as of {when}, and starts it again if it ran. A database comes back with its journal. All other files stay as they are."
  {reason}
  line="{commandLineOf('data.restore', name, shortSnapshot(id))} --path {shellQuote(path)}"
  {onconfirm}
>
  Restore…
</Confirm>
