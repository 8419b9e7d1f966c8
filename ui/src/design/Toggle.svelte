<!-- @component Switch that takes effect immediately. -->
<script lang="ts">
  type Props = { label: string; on: boolean; hint?: string; onchange: (on: boolean) => void };
  const { label, on, hint, onchange }: Props = $props();
  const id = $props.id();
</script>

<div class="toggle">
  <button
    type="button"
    role="switch"
    aria-checked={on}
    aria-labelledby="{id}-label"
    aria-describedby={hint ? `${id}-hint` : undefined}
    onclick={() => onchange(!on)}
  >
    <span class="knob"></span>
  </button>
  <div>
    <p id="{id}-label" class="label">{label}</p>
    {#if hint}<p id="{id}-hint" class="quiet">{hint}</p>{/if}
  </div>
</div>

<style>
  .toggle {
    display: flex;
    align-items: flex-start;
    gap: var(--space-3);
  }

  button {
    flex: none;
    width: var(--space-10);
    height: var(--space-6);
    padding: var(--space-half);
    border: var(--border-thin) solid var(--color-line-control);
    border-radius: var(--radius-round);
    background: var(--color-sunken);
  }

  .knob {
    display: block;
    width: var(--size-icon);
    height: var(--size-icon);
    margin: var(--border-thin);
    border-radius: var(--radius-round);
    background: var(--color-line-control);
    transition: transform var(--motion-quick);
  }

  button[aria-checked="true"] {
    border-color: var(--color-accent);
    background: var(--color-accent);
  }

  button[aria-checked="true"] .knob {
    background: var(--color-text-on-accent);
    transform: translateX(var(--space-4));
  }

  .toggle > div {
    align-self: center;
  }

  .label {
    font-weight: var(--weight-medium);
  }
</style>
