<!--
  @component
  Sequence diagram of a correlation: a lifeline for each source, and an arrow from each event to its
  effects. The table below has the same content as text.
-->
<script lang="ts">
  import type { EventRecord } from "$lib/ipc/bindings";
  import { eventLabel } from "$lib/format/event";
  import { count } from "$lib/format/number";
  import { moment, timeOfDay } from "$lib/format/time";

  import { sequenceOf } from "./causes";

  type Props = {
    /** Events, oldest first. */
    events: readonly EventRecord[];
    nodeName: (id: string) => string;
  };
  const { events, nodeName }: Props = $props();

  /** Maximum number of events in a readable diagram. */
  const MAX_SHOWN = 100;
  const STEP = 18;
  const HEAD = 28;
  /** Room for the name of a source, and for the label beside the last lifeline. */
  const LANE = 120;
  const LABELS = 260;

  const shown = $derived(sequenceOf(events.slice(0, MAX_SHOWN), nodeName));
  const width = $derived(LANE * shown.lanes.length + LABELS);
  const height = $derived(HEAD + STEP * (shown.steps.length + 1));
  const x = (lane: number) => LANE * (lane + 0.5);
  const y = (step: number) => HEAD + STEP * (step + 1);
  const short = (name: string) => (name.length > 16 ? `${name.slice(0, 15)}…` : name);

  /** Line from the cause of a step to the step. */
  function arrow(place: number): string {
    const step = shown.steps[place];
    const cause = step?.cause === undefined ? undefined : shown.steps[step.cause];
    if (step === undefined || cause === undefined) return "";
    const [from, to] = [x(cause.lane), x(step.lane)];
    const side = to === from ? from + 14 : to;
    const turn = to === from ? `H${side}V${y(place)}H${to + 5}` : `L${to} ${y(place) - 5}`;
    return `M${from} ${y(step.cause ?? 0)}${turn}`;
  }
</script>

<figure>
  <!-- A region that scrolls must be reachable by keyboard. -->
  <!-- svelte-ignore a11y_no_noninteractive_tabindex -->
  <div class="scroll" tabindex="0" role="group" aria-label="Sequence of events">
    <svg {width} {height} role="img" aria-label="Causes of events: {count(events.length)}">
      {#each shown.lanes as lane, place (lane)}
        <text class="head" x={x(place)} y="16">{short(lane)}<title>{lane}</title></text>
        <line class="lifeline" x1={x(place)} x2={x(place)} y1={HEAD} y2={height} />
      {/each}
      {#each shown.steps as { event, lane }, place (place)}
        <path class="cause" d={arrow(place)} />
        <circle cx={x(lane)} cy={y(place)} r="4">
          <title>{moment(event.stamp.wall)}</title>
        </circle>
        <text x={x(shown.lanes.length - 1) + 20} y={y(place) + 4}>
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
    padding: 0 var(--space-4) var(--space-2);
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
