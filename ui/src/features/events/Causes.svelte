<!--
  @component
  Sequence diagram of a correlation: a lifeline for each source, and an arrow from each event to its
  effects. The table below has the same content as text.
-->
<script lang="ts">
  import type { EventRecord } from "$lib/ipc/bindings";
  import { eventLabel } from "$lib/format/event";
  import { count } from "$lib/format/number";
  import { formatDateTime, timeOfDay } from "$lib/format/time";

  import { sequenceOf } from "./causes";

  type Props = {
    /** Events, oldest first. */
    events: readonly EventRecord[];
    nodeName: (id: string) => string;
  };
  const { events, nodeName }: Props = $props();

  /** Maximum number of events in a readable diagram. */
  const MAX_SHOWN = 100;
  /** Heights in pixels of one event's row, and of the header with the names of the sources. */
  const ROW_HEIGHT = 18;
  const HEADER_HEIGHT = 28;
  /** Widths in pixels of one source's lane, and of the labels beside the last lifeline. */
  const LANE_WIDTH = 120;
  const LABELS_WIDTH = 260;

  const diagram = $derived(sequenceOf(events.slice(0, MAX_SHOWN), nodeName));
  const width = $derived(LANE_WIDTH * diagram.lanes.length + LABELS_WIDTH);
  const height = $derived(HEADER_HEIGHT + ROW_HEIGHT * (diagram.steps.length + 1));
  const x = (lane: number) => LANE_WIDTH * (lane + 0.5);
  const y = (step: number) => HEADER_HEIGHT + ROW_HEIGHT * (step + 1);
  const truncate = (name: string) => (name.length > 16 ? `${name.slice(0, 15)}…` : name);

  /** Returns the SVG path from the cause of a step to the step; empty if the cause is not shown. */
  function arrow(index: number): string {
    const step = diagram.steps[index];
    const cause = step?.cause === undefined ? undefined : diagram.steps[step.cause];
    if (step === undefined || cause === undefined) return "";
    const [from, to] = [x(cause.lane), x(step.lane)];
    const side = to === from ? from + 14 : to;
    const turn = to === from ? `H${side}V${y(index)}H${to + 5}` : `L${to} ${y(index) - 5}`;
    return `M${from} ${y(step.cause ?? 0)}${turn}`;
  }
</script>

<figure>
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="scroll" tabindex="0" role="group" aria-label="Sequence of events">
    <svg {width} {height} role="img" aria-label="Causes of events: {count(events.length)}">
      {#each diagram.lanes as lane, index (lane)}
        <text class="head" x={x(index)} y="16">{truncate(lane)}<title>{lane}</title></text>
        <line class="lifeline" x1={x(index)} x2={x(index)} y1={HEADER_HEIGHT} y2={height} />
      {/each}
      {#each diagram.steps as { event, lane }, index (index)}
        <path class="cause" d={arrow(index)} />
        <circle cx={x(lane)} cy={y(index)} r="4">
          <title>{formatDateTime(event.stamp.wall)}</title>
        </circle>
        <text x={x(diagram.lanes.length - 1) + 20} y={y(index) + 4}>
          {timeOfDay(event.stamp.wall)}
          {eventLabel(event)}
        </text>
      {/each}
    </svg>
  </div>
  <figcaption class="quiet">
    Lines lead from a cause to its effects.
    {#if events.length > MAX_SHOWN}The first {MAX_SHOWN} of {count(events.length)} events.{/if}
  </figcaption>
</figure>

<style>
  figure {
    margin: 0;
    padding: 0 var(--space-page) var(--space-2);
  }

  .scroll {
    max-height: var(--size-pane);
    overflow: auto;
  }

  text {
    fill: var(--color-text-soft);
    font-size: var(--text-tiny);
  }

  .head {
    text-anchor: middle;
  }

  .lifeline {
    stroke: var(--color-line-strong);
  }

  .cause {
    fill: none;
    stroke: var(--color-status-active);
  }

  circle {
    fill: var(--color-status-active);
  }

  figcaption {
    font-size: var(--text-small);
  }
</style>
