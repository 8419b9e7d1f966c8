<!-- @component Dialog with a form, which stays open with its input if the node refuses it. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import Button from "$design/Button.svelte";
  import Modal from "$design/Modal.svelte";
  import { adminReason } from "$lib/state/actions";
  import { Place } from "$lib/state/place";

  type Props = {
    title: string;
    action: string;
    /** Label of the button while a slow action is under way. */
    progress?: string;
    /** Reason why the form cannot be sent yet. */
    reason?: string | null;
    /** Sends the form. Returns the error, or null. */
    onsubmit: () => Promise<string | null>;
    onclose: () => void;
    children: Snippet;
  };
  const { title, action, progress, reason, onsubmit, onclose, children }: Props = $props();
  const id = $props.id();

  let fault = $state<string | null>(null);
  let isSending = $state(false);

  async function submit(event: SubmitEvent) {
    // The form of a dialog within this dialog is not this form.
    if (event.target !== event.currentTarget) return;
    event.preventDefault();
    if (isSending) return;

    const place = new Place();
    isSending = true;
    fault = null;
    fault = await onsubmit();
    isSending = false;
    place.finishDialog(fault, onclose);
  }
</script>

<Modal {title} {onclose}>
  <form {id} novalidate onsubmit={submit}>{@render children()}</form>
  {#snippet footer()}
    {#if fault !== null}<p role="alert">{fault.replaceAll("`", "")}</p>{/if}
    <Button onclick={onclose}>Cancel</Button>
    <Button look="primary" type="submit" form={id} reason={adminReason() ?? reason}>
      {isSending ? (progress ?? action) : action}
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  p {
    flex-basis: 100%;
    color: var(--color-text-bad);
    overflow-wrap: anywhere;
  }
</style>
