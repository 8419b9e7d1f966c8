<!-- @component Choice of a text file that follows the subject of a session. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import { bytes } from "$lib/format/number";
  import type { SubjectDocument } from "$lib/format/session";

  type Props = { document: SubjectDocument | undefined };
  let { document = $bindable() }: Props = $props();

  /** Maximum size of a file. As JSON, its text has to fit into a command of 2 MiB. */
  const MAX_BYTES = 1 << 20;

  let picker = $state<HTMLInputElement>();
  let fault = $state<string>();

  async function read(file: File | undefined) {
    if (file === undefined) return;
    if (file.size > MAX_BYTES) {
      fault = `${file.name} is larger than ${bytes(MAX_BYTES)}. Choose a part of it.`;
      return;
    }
    try {
      const text = new TextDecoder("utf-8", { fatal: true }).decode(await file.arrayBuffer());
      document = { name: file.name, text };
      fault = undefined;
    } catch {
      fault = `${file.name} cannot be read as plain text.`;
    }
  }
</script>

<div>
  <input
    bind:this={picker}
    type="file"
    hidden
    onchange={({ currentTarget }) => {
      void read(currentTarget.files?.[0]);
      currentTarget.value = "";
    }}
  />
  {#if document}
    <span>{document.name}</span>
    <Button small onclick={() => (document = undefined)}>Remove text</Button>
  {:else}
    <Button small onclick={() => picker?.click()}>Add a text file…</Button>
  {/if}
  {#if fault}<p role="alert">{fault}</p>{/if}
</div>

<style>
  div {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--space-2);
    overflow-wrap: anywhere;
  }

  p {
    color: var(--color-text-bad);
  }
</style>
