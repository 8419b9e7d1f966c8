<!-- @component Button and dialog that name the person who uses a computer or a paired device. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import TextField from "$design/TextField.svelte";
  import { namePerson } from "$lib/state/commands";
  import { deviceReason } from "$lib/state/deviceRole.svelte";
  import { Place } from "$lib/state/place";

  type Props = {
    at: { node: string } | { device: string };
    /** Name of that computer or device. */
    used: string;
    person: string | undefined;
    label?: string;
    reason?: string | null;
  };
  const { at, used, person = "", label, reason = null }: Props = $props();
  const id = $props.id();

  let isOpen = $state(false);
  let draft = $state("");

  const close = () => (isOpen = false);

  function open() {
    draft = person;
    isOpen = true;
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    const name = draft.trim();

    const place = new Place();
    if (name === person || (await namePerson(at, name, person))) place.finishDialog(null, close);
  }
</script>

<Button small aria-haspopup="dialog" reason={deviceReason() ?? reason} onclick={open}>
  {label ?? (person === "" ? "Who uses it?" : `Used by ${person}…`)}
</Button>
{#if isOpen}
  <Modal title="Who uses {used}?" onclose={close}>
    <form {id} onsubmit={submit}>
      <TextField
        label="Name"
        hint="Others see it in votes and auctions. Use the same name on all devices of one person. Leave it empty to remove it."
        maxlength={40}
        bind:value={draft}
      />
    </form>
    {#snippet footer()}
      <Button onclick={close}>Cancel</Button>
      <Button look="primary" type="submit" form={id}>Save</Button>
    {/snippet}
  </Modal>
{/if}
