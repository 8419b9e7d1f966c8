<!-- @component Axes of a plot of credits over time. The children draw the data. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import { count } from "$lib/format/number";

  import { HEIGHT, level, axisLabels, WIDTH } from "./plot";

  type Props = {
    /** Largest amount in the plot. */
    most: number;
    /** Amounts to label on the axis, the most important first. */
    marks: readonly number[];
    /** Times at the left and at the right edge. */
    times: readonly [string, string];
    children: Snippet;
  };
  const { most, marks, times, children }: Props = $props();
</script>

<div class="plot number" aria-hidden="true">
  <div class="unit">credits</div>
  <div class="credits">
    {#each axisLabels(marks, most) as credits (credits)}
      <span style:top="{(100 * level(credits, most)) / HEIGHT}%">{count(credits)}</span>
    {/each}
    <span class="room">{count(most)}</span>
  </div>
  <svg viewBox="0 0 {WIDTH} {HEIGHT}" preserveAspectRatio="none">{@render children()}</svg>
  <div class="times"><span>{times[0]}</span><span>{times[1]}</span></div>
</div>

<style>
  .plot {
    display: grid;
    grid-template-columns: auto 1fr;
    gap: var(--space-half) var(--space-2);
    color: var(--color-text-quiet);
    font-size: var(--text-tiny);
  }

  .unit {
    grid-column: 1 / -1;
  }

  .credits {
    position: relative;
    min-width: var(--space-6);
  }

  .credits span {
    position: absolute;
    right: 0;
    transform: translateY(-50%);
  }

  /* As wide as the longest number. */
  .credits .room {
    position: static;
    visibility: hidden;
  }

  .times {
    display: flex;
    grid-column: 2;
    justify-content: space-between;
  }

  svg {
    width: 100%;
    height: var(--size-pane);
    overflow: visible;
    border-bottom: var(--border-thin) solid var(--color-line-strong);
    border-left: var(--border-thin) solid var(--color-line-strong);
  }

  svg :global(:is(path, line)) {
    fill: none;
    stroke-width: 2;
    vector-effect: non-scaling-stroke;
  }

  svg :global(path.area) {
    fill: var(--color-status-active);
    opacity: 0.1;
  }

  /* A short line with round ends stays a circle when the plot is stretched. */
  svg :global(path.dot) {
    stroke: var(--color-status-active);
    stroke-linecap: round;
    stroke-width: 10;
  }
</style>
