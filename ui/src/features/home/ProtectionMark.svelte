<!-- @component Shield of an agent. Its shape tells the level, and a click or a tap the reasons. -->
<script lang="ts">
  import ShieldCheck from "@lucide/svelte/icons/shield-check";
  import ShieldHalf from "@lucide/svelte/icons/shield-half";
  import ShieldOff from "@lucide/svelte/icons/shield-off";

  import Popover from "$design/Popover.svelte";

  import type { Protection } from "./protection";

  type Props = { name: string; protection: Protection };
  const { name, protection }: Props = $props();

  const ICONS = { full: ShieldCheck, partial: ShieldHalf, none: ShieldOff };

  const { level, label, reasons } = $derived(protection);
  const Icon = $derived(ICONS[level]);
</script>

<Popover label="Protection of {name}">
  {#snippet trigger({ open, opened })}
    <button
      type="button"
      data-level={level}
      aria-label="{label}: {name}"
      aria-haspopup="dialog"
      aria-expanded={opened}
      title="{label}. {reasons.join(' ')}"
      onclick={open}
    >
      <Icon aria-hidden="true" />
    </button>
  {/snippet}
  {#snippet body()}
    <strong>{label}</strong>
    {#each reasons as reason, i (i)}<p>{reason}</p>{/each}
  {/snippet}
</Popover>

<style>
  /* The margin keeps the larger target from moving its neighbours. */
  button {
    display: grid;
    place-items: center;
    width: var(--space-6);
    height: var(--space-6);
    margin: calc(-1 * var(--space-1));
    border-radius: var(--radius-control);
    color: var(--color-text-quiet);
  }

  button :global(svg) {
    width: var(--size-icon);
    height: var(--size-icon);
    stroke-width: 1.75;
  }

  [data-level="full"]:not(:hover, :focus-visible) :global(svg) {
    color: var(--color-line-control);
    opacity: 0.6;
    scale: 0.85;
  }

  /* Red is kept for what is down now. */
  button:not([data-level="full"]) {
    background: var(--color-soft-warn);
    color: var(--color-text-yellow);
  }

  p {
    margin-top: var(--space-1);
  }
</style>
