<!-- @component Choice of one among a few visible options. -->
<script lang="ts" generics="Value extends string">
  type Props = {
    label: string;
    options: readonly { value: Value; label: string; hint?: string }[];
    value: Value;
    onchange: (value: Value) => void;
  };
  const { label, options, value, onchange }: Props = $props();
  const id = $props.id();
</script>

<div class="segments" role="radiogroup" aria-label={label}>
  {#each options as option (option.value)}
    <label title={option.hint}>
      <input
        type="radio"
        name={id}
        class="unseen"
        checked={option.value === value}
        onchange={() => onchange(option.value)}
      />
      <span>{option.label}</span>
    </label>
  {/each}
</div>

<style>
  .segments {
    display: inline-flex;
    flex-wrap: wrap;
    gap: var(--space-half);
    max-width: 100%;
    padding: var(--space-half);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
    background: var(--color-sunken);
  }

  label {
    position: relative;
    display: inline-flex;
    align-items: center;
    min-height: var(--size-control-small);
    padding: 0 var(--space-3);
    border-radius: var(--radius-small);
    color: var(--color-text-quiet);
    cursor: pointer;
  }

  label:hover {
    color: var(--color-text);
  }

  label:has(:checked) {
    background: var(--color-selected);
    color: var(--color-text);
    font-weight: var(--weight-medium);
  }

  label:has(:focus-visible) {
    outline: var(--border-focus) solid var(--color-focus);
    outline-offset: var(--space-half);
  }

  @media (width < 480px) {
    label {
      padding: 0 var(--space-2);
    }
  }
</style>
