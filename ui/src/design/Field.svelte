<!-- @component Labelled control with a hint or a validation error. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  type Props = {
    label: string;
    hint?: string | undefined;
    fault?: string | null | undefined;
    children: Snippet<[{ id: string; describedby: string | undefined; invalid: boolean }]>;
  };
  const { label, hint, fault, children }: Props = $props();
  const id = $props.id();
</script>

<div class="field">
  <label for={id}>{label}</label>
  {@render children({
    id,
    describedby: (fault ?? hint) ? `${id}-hint` : undefined,
    invalid: Boolean(fault),
  })}
  {#if fault ?? hint}
    <p id="{id}-hint" class={{ fault }}>{fault ?? hint}</p>
  {/if}
</div>

<style>
  .field {
    display: grid;
    gap: var(--space-1);
    min-width: 0;
  }

  label {
    font-weight: var(--weight-medium);
  }

  p {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
    line-height: var(--line-tight);
    overflow-wrap: anywhere;
  }

  .fault {
    color: var(--color-text-bad);
  }

  .field :global(:is(input, select, textarea)) {
    width: 100%;
    min-width: 0;
    min-height: var(--size-control);
    padding: var(--space-1) var(--space-2);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
    color: var(--color-text);
  }

  .field :global(:is(input, textarea)::placeholder) {
    color: var(--color-text-quiet);
    font-style: italic;
    opacity: 1;
  }

  .field :global(input[readonly]) {
    border-style: dashed;
    background: none;
  }

  .field :global(textarea) {
    resize: vertical;
    font: var(--weight-normal) var(--text-small) / var(--line-body) var(--font-code);
    tab-size: 4;
  }

  .field :global([aria-invalid="true"]) {
    border-color: var(--color-danger);
  }
</style>
