<!--
  @component
  Dialog that asks for a folder on a computer, and stays open until the action succeeds.
-->
<script lang="ts">
  import { untrack } from "svelte";

  import Button from "$design/Button.svelte";
  import CommandLine from "$design/CommandLine.svelte";
  import Modal from "$design/Modal.svelte";
  import PathField from "$features/files/PathField.svelte";
  import { Place } from "$lib/state/place";

  type Props = {
    title: string;
    sentence: string;
    action: string;
    /** Name of the computer. */
    computer: string;
    /** Its id; default: this computer. */
    node?: string | undefined;
    /** Initial value of the field. */
    first?: string;
    /** Returns the equivalent command line. */
    line?: (folder: string) => string;
    /** Returns the error message, or null. */
    onsubmit: (folder: string) => Promise<string | null>;
    onclose: () => void;
  };
  const {
    title,
    sentence,
    action,
    computer,
    node,
    first = "",
    line,
    onsubmit,
    onclose,
  }: Props = $props();
  const id = $props.id();

  let folder = $state(untrack(() => first));
  let busy = $state(false);
  let errorText = $state<string | null>(null);

  const path = $derived(folder.trim());

  async function submit(event: SubmitEvent) {
    event.preventDefault();
    if (busy || path === "") return;

    const place = new Place();
    busy = true;
    errorText = await onsubmit(path);
    busy = false;
    place.finishDialog(errorText, onclose);
  }
</script>

<Modal {title} {onclose}>
  <form {id} novalidate onsubmit={submit}>
    <p>{sentence}</p>
    <PathField label="Folder on {computer}" kind="folder" {node} bind:value={folder} />
    {#if line}<CommandLine line={line(path === "" ? "FOLDER" : path)} />{/if}
    {#if errorText !== null}<p class="refusal" role="alert">{errorText}</p>{/if}
  </form>
  {#snippet footer()}
    <Button onclick={onclose}>{busy ? "Close" : "Cancel"}</Button>
    <Button look="primary" type="submit" form={id} reason={path === "" ? "Choose a folder." : null}>
      {busy ? "Copying…" : action}
    </Button>
  {/snippet}
</Modal>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }

  .refusal {
    color: var(--color-text-bad);
    overflow-wrap: anywhere;
  }
</style>
