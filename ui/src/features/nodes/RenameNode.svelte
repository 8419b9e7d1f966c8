<!-- @component Dialog that renames a computer. -->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import { renameNode } from "$lib/state/commands";
  import { Place } from "$lib/state/place";

  type Props = { node: string; name: string; onclose: () => void };
  const { node, name, onclose }: Props = $props();
  const id = $props.id();

  let draft = $state(untrack(() => name));

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const newName = draft.trim();

    const place = new Place();
    if (newName === name || (newName !== "" && (await renameNode(newName, node))))
      place.finishDialog(null, onclose);
  }
</script>

<Modal title="Rename {name}" {onclose}>
  <form {id} onsubmit={submit}>
    <TextField label="Name of the computer" maxlength={40} bind:value={draft} />
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>Cancel</Button>
    <Button look="primary" type="submit" form={id} reason={draft.trim() ? null : "Enter a name."}>
      Rename
    </Button>
  {/snippet}
</Modal>
