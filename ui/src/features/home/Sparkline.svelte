<!-- @component Figure of a computer with its recent course. Unmeasured times stay empty. -->
<script lang="ts">
  import { type Samples, SAMPLE_COUNT } from "$lib/state/vitals.svelte";

  type Props = {
    label: string;
    value: string;
    samples: Samples;
    /** Value at the top edge. A higher sample raises the edge. */
    full: number;
    tone?: "active" | "moving";
  };
  const { label, value, samples, full, tone = "active" }: Props = $props();

  /** Runs of consecutive samples, as the points of a line and its first and last x. */
  const runs = $derived.by(() => {
    const top = Math.max(full, ...samples.map((sample) => sample ?? 0));
    const result: { first: number; last: number; points: string }[] = [];
    samples.forEach((sample, i) => {
      if (sample === null) return;
      const x = SAMPLE_COUNT - samples.length + i;
      const y = Math.round(100 - (100 * sample) / top);
      const run = result.at(-1);
      if (run?.last === x - 1) Object.assign(run, { last: x, points: `${run.points} ${x},${y}` });
      else result.push({ first: x, last: x, points: `${x},${y} ${x},${y}` });
    });
    return result;
  });
</script>

<div class={tone}>
  <p><span class="quiet">{label}</span> <strong class="number">{value}</strong></p>
  <svg viewBox="0 0 {SAMPLE_COUNT - 1} 100" preserveAspectRatio="none" aria-hidden="true">
    <path class="base" d="M0,100H{SAMPLE_COUNT - 1}" />
    <path class="area" d={runs.map((r) => `M${r.first},100 ${r.points} ${r.last},100Z`).join("")} />
    <path class="line" d={runs.map(({ points }) => `M${points}`).join("")} />
  </svg>
</div>

<style>
  .active {
    --local-ink: var(--color-status-active);
  }

  .moving {
    --local-ink: var(--color-status-moving);
  }

  p {
    display: flex;
    justify-content: space-between;
    white-space: nowrap;
  }

  strong {
    font-weight: var(--weight-strong);
  }

  svg {
    display: block;
    width: 100%;
    height: var(--local-height, var(--space-6));
    margin-top: var(--space-half);
    overflow: visible;
  }

  path {
    fill: none;
    vector-effect: non-scaling-stroke;
  }

  .base {
    stroke: var(--color-grid);
  }

  .area {
    fill: var(--local-ink);
    opacity: 0.14;
  }

  .line {
    stroke: var(--local-ink);
    stroke-width: 1.5;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
</style>
