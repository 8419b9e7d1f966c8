<!-- @component Histogram of the shown events over time. -->
<script lang="ts">
  import type { EventRecord } from "$lib/ipc/bindings";
  import { histogram } from "$lib/format/facets";
  import { count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";
  import { now } from "$lib/state/clock.svelte";

  type Props = { events: readonly EventRecord[] };
  const { events }: Props = $props();

  const BARS = 80;
  const HEIGHT = 24;

  const bars = $derived(histogram(events, BARS));
  const peak = $derived(bars.reduce((max, bar) => Math.max(max, bar.count), 1));
  const first = $derived(bars[0]);
  const last = $derived(bars[bars.length - 1]);
  const description = $derived(
    first && last
      ? `Events over time: ${count(events.length)} from ${formatDateTime(first.from)} to ${formatDateTime(last.until)}, ` +
          `with a peak of ${count(peak)}`
      : "",
  );
</script>

{#if first && last}
  <figure>
    <svg
      viewBox="0 0 {BARS} {HEIGHT}"
      preserveAspectRatio="none"
      role="img"
      aria-label={description}
    >
      {#each bars as bar, i (i)}
        {@const height = bar.count === 0 ? 0 : Math.max(2, (bar.count / peak) * HEIGHT)}
        <rect x={i + 0.1} y={HEIGHT - height} width="0.8" {height}>
          <title>{count(bar.count)} from {formatDateTime(bar.from)}</title>
        </rect>
      {/each}
    </svg>
    <figcaption class="quiet">
      <time title={formatDateTime(first.from)}>{formatTime(first.from, now())}</time><span
        class="number">peak: {count(peak)}</span
      >
      <time title={formatDateTime(last.until)}>{formatTime(last.until, now())}</time>
    </figcaption>
  </figure>
{/if}

<style>
  figure {
    margin: 0;
    padding: 0 var(--space-4) var(--space-2);
  }

  svg {
    display: block;
    width: 100%;
    height: var(--size-row);
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  rect {
    fill: var(--color-accent);
  }

  figcaption {
    display: flex;
    justify-content: space-between;
    padding-top: var(--space-half);
    font-size: var(--text-small);
  }
</style>
