<!-- @component Histogram of the shown events, as a lane on the time axis of the timeline. -->
<script lang="ts">
  import type { EventRecord } from "$lib/ipc/bindings";
  import { histogram } from "$lib/format/facets";
  import { count } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";

  type Props = {
    events: readonly EventRecord[];
    from: number;
    until: number;
    /** Time before which events are not loaded; undefined if all are. */
    knownSince: number | undefined;
  };
  const { events, from, until, knownSince }: Props = $props();

  const BARS = 120;
  const HEIGHT = 24;

  const bars = $derived(histogram(events, BARS, [from, until]));
  const total = $derived(bars.reduce((sum, bar) => sum + bar.count, 0));
  const peak = $derived(bars.reduce((max, bar) => Math.max(max, bar.count), 1));
</script>

<figure>
  <figcaption>
    Events <span class="quiet number">{count(total)}</span>
    {#if knownSince !== undefined && knownSince > from}
      <span class="quiet">since {formatTime(knownSince, until)}; older ones are not loaded</span>
    {/if}
  </figcaption>
  <svg
    viewBox="0 0 {BARS} {HEIGHT}"
    preserveAspectRatio="none"
    role="img"
    aria-label="Events over time: {count(total)} since {formatDateTime(from)}"
  >
    {#each bars as bar, i (i)}
      {#if bar.count > 0}
        {const height = $derived(Math.max(2, (bar.count / peak) * HEIGHT))}
        <rect x={i + 0.1} y={HEIGHT - height} width="0.8" {height}>
          <title>{count(bar.count)} from {formatDateTime(bar.from)}</title>
        </rect>
      {/if}
    {/each}
  </svg>
</figure>

<style>
  figure {
    margin: 0;
  }

  figcaption {
    padding-top: var(--space-1);
    font-size: var(--text-small);
  }

  svg {
    display: block;
    width: 100%;
    height: var(--space-6);
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  rect {
    fill: var(--color-accent);
  }
</style>
