<!--
  @component
  Status as shape, colour and label. With `bare`, only screen readers get the label.
-->
<script lang="ts">
  import type { Tone } from "./tone";

  type Props = { tone: Tone; label: string; bare?: boolean };
  const { tone, label, bare = false }: Props = $props();
</script>

<span class="status" data-tone={tone}>
  <svg viewBox="0 0 10 10" aria-hidden="true">
    {#if tone === "ok"}
      <circle cx="5" cy="5" r="4" />
    {:else if tone === "active"}
      <path d="M2 1 L9 5 L2 9 Z" />
    {:else if tone === "warn"}
      <path d="M5 0.8 L9.6 9 L0.4 9 Z" />
    {:else if tone === "bad"}
      <rect x="0.8" y="0.8" width="8.4" height="8.4" rx="1" />
      <path class="cut" d="M3.2 3.2 L6.8 6.8 M6.8 3.2 L3.2 6.8" />
    {:else if tone === "moving"}
      <path d="M5 0.4 L9.6 5 L5 9.6 L0.4 5 Z" />
    {:else}
      <circle class="ring" cx="5" cy="5" r="3.4" />
    {/if}
  </svg>
  <span class={bare ? "unseen" : "clip"}>{label}</span>
</span>

<style>
  .status {
    position: relative;
    display: inline-flex;
    align-items: center;
    gap: var(--space-2);
    min-width: 0;
    max-width: 100%;
  }

  svg {
    flex: none;
    width: var(--size-dot);
    height: var(--size-dot);
    fill: currentcolor;
    color: var(--color-status-idle);
  }

  .ring {
    fill: none;
    stroke: currentcolor;
    stroke-width: 1.8;
  }

  .cut {
    fill: none;
    stroke: var(--color-surface);
    stroke-width: 1.5;
    stroke-linecap: round;
  }

  [data-tone="ok"] svg {
    color: var(--color-status-ok);
  }

  [data-tone="active"] svg {
    color: var(--color-status-active);
  }

  [data-tone="warn"] svg {
    color: var(--color-status-warn);
  }

  [data-tone="bad"] svg {
    color: var(--color-status-bad);
  }

  [data-tone="moving"] svg {
    color: var(--color-status-moving);
  }
</style>
