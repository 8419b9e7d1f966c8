<!-- @component Percentage with a bar, or with a sparkline of its history. -->
<script lang="ts">
  type Props = {
    share: number;
    /** Portion of the share that is drawn darker. */
    part?: number | undefined;
    text: string;
    label: string;
    /** True if the value is a few seconds old. */
    aging?: boolean;
    /** Earlier shares, oldest first; null: not measured. */
    past?: readonly (number | null)[] | undefined;
  };
  const { share, part, text, label, aging = false, past = [] }: Props = $props();

  const clamp = (share: number) => Math.min(1, Math.max(0, share));
  /** One segment for each run of measured values. An isolated value is not drawn. */
  const line = $derived(
    past
      .map((share, step) => {
        if (share === null) return "";
        const startsSegment = (past[step - 1] ?? null) === null;
        return `${startsSegment ? "M" : "L"}${step},${(1 - clamp(share)).toFixed(2)}`;
      })
      .join(""),
  );
</script>

<span class={["meter", { aging }]}>
  {#if !line.includes("L")}
    <span class="bar" role="img" aria-label="{label}: {text}">
      <span
        class={["fill", { light: part !== undefined }]}
        style:transform="scaleX({clamp(share).toFixed(3)})"
      ></span>
      {#if part !== undefined}
        <span class="fill" style:transform="scaleX({clamp(part).toFixed(3)})"></span>
      {/if}
    </span>
  {:else}
    <svg
      role="img"
      aria-label="{label}: {text}"
      viewBox="0 0 {past.length} 1"
      preserveAspectRatio="none"
    >
      <path d={line} />
    </svg>
  {/if}
  <span class="number">{text}</span>
</span>

<style>
  .meter {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    min-width: 0;
    white-space: nowrap;
  }

  .aging {
    color: var(--color-text-quiet);
  }

  .aging :is(.bar, svg) {
    opacity: 0.5;
  }

  .bar,
  svg {
    flex: none;
    width: var(--size-meter-wide);
  }

  .bar {
    position: relative;
    height: var(--size-meter);
    overflow: hidden;
    border-radius: var(--radius-round);
    background: var(--color-line);
    forced-color-adjust: none;
  }

  .fill {
    position: absolute;
    inset: 0;
    background: var(--color-accent);
    transform-origin: left;
  }

  .light {
    opacity: 0.45;
  }

  svg {
    height: var(--size-icon);
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  path {
    fill: none;
    stroke: var(--color-accent);
    stroke-width: 1.5;
    vector-effect: non-scaling-stroke;
  }
</style>
