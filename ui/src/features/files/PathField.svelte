<!-- @component Path of a file or folder: typed, or chosen in a dialog. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import { choosePaths } from "$lib/state/files.svelte";

  type Props = {
    label: string;
    kind: "file" | "folder";
    value: string;
    /** Computer that the path refers to; default: this one. */
    node?: string | undefined;
    hint?: string | undefined;
    error?: string | null | undefined;
  };
  let { label, kind, value = $bindable(), node, hint, error }: Props = $props();

  async function choose() {
    const [path] = await choosePaths({ title: `Choose a ${kind}`, kind }, node);
    if (path !== undefined) value = path;
  }
</script>

<Field {label} {hint} fault={error}>
  {#snippet children({ id, describedby, invalid })}
    <div>
      <input
        {id}
        bind:value
        aria-describedby={describedby}
        aria-invalid={invalid}
        autocomplete="off"
        spellcheck="false"
      />
      <Button aria-haspopup="dialog" aria-describedby={id} onclick={choose}>Choose…</Button>
    </div>
  {/snippet}
</Field>

<style>
  div {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    gap: var(--space-2);
  }
</style>
