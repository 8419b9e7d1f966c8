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
      <circle class="ring thin" cx="5" cy="5" r="4.3" />
      <circle cx="5" cy="5" r="2.2" />
    {:else if tone === "warn"}
      <path d="M5 0.8 L9.6 9 L0.4 9 Z" />
    {:else if tone === "bad"}
      <path d="M3 0 H7 L10 3 V7 L7 10 H3 L0 7 V3 Z" />
      <path class="cut" d="M5 2.3 V5.1 M5 7.6 V7.7" />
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

  .thin {
    stroke-width: 1.2;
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
