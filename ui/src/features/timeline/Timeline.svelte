<!-- @component Placement timeline: a lane for each node, a bar for each instance. -->
<script lang="ts">
  import type { Snippet } from "svelte";

  import StatusMark from "$design/StatusMark.svelte";
  import { nodeStatus } from "$lib/format/node";
  import { count, pluralize } from "$lib/format/number";
  import { formatDateTime, formatTime } from "$lib/format/time";
  import type { NodeView } from "$lib/ipc/bindings";
  import { nodeHref } from "$lib/state/route.svelte";

  import type { Absence } from "./absences";
  import { axisOf, tickLabel } from "./axis";
  import { lanesOf, leftOf, movesOf, shadesOf, stripOf } from "./chart";
  import Hatching from "./Hatching.svelte";
  import InstanceBar from "./InstanceBar.svelte";
  import type { CordonPeriod, Instance } from "./instances";
  import { describeInstance } from "./sentence";
  import TimelineKey from "./TimelineKey.svelte";

  type Props = {
    nodes: readonly NodeView[];
    instances: readonly Instance[];
    cordons: readonly CordonPeriod[];
    absences: readonly Absence[];
    now: number;
    /** Span of time shown, in milliseconds. */
    range: number;
    /** Description of `range` for screen readers, such as "the last hour". */
    rangeLabel: string;
    nodeName: (id: string) => string;
    /** Chart above the lanes, which receives the start and the end of their time axis. */
    overview?: Snippet<[number, number]> | undefined;
  };
  const { nodes, instances, cordons, absences, now, range, rangeLabel, nodeName, overview }: Props =
    $props();

  /** Width of an axis label, in pixels. */
  const LABEL_WIDTH = 64;
  /**
   * Margins in pixels without axis labels. Labels are centred on their ticks, and would otherwise
   * be clipped at the left edge or overlap the label "now".
   */
  const [LEFT_MARGIN, RIGHT_MARGIN] = [22, 56];

  let width = $state(0);
  let chart = $state<HTMLElement>();
  let hoveredId = $state<string>();
  let tabStopIndex = $state(0);

  const scale = $derived({ start: now - range, now, width });
  const today = $derived(new Date(now).setHours(0, 0, 0, 0));
  const axis = $derived(axisOf([scale.start, now], { width, minGap: LABEL_WIDTH }));
  const marks = $derived(axis.marks.map((at) => ({ at, left: leftOf(at, scale) })));
  const shades = $derived(shadesOf(cordons, absences));
  const lanes = $derived(lanesOf(nodes, { instances, shades }, scale));
  const height = $derived(lanes.reduce((sum, lane) => sum + lane.height, 0));
  const bars = $derived(lanes.flatMap((lane) => lane.bars));
  const moves = $derived(movesOf(bars, scale));
  const hoveredInstance = $derived(
    bars.find(({ instance }) => instance.id === hoveredId)?.instance,
  );

  /** Roving focus: one bar is a tab stop, and arrow keys move to the others. */
  function onkeydown(event: KeyboardEvent) {
    if (event.ctrlKey || event.metaKey || event.altKey) return;
    const barElements = [...(chart?.querySelectorAll<HTMLElement>("[data-stop]") ?? [])];
    const focusedIndex = barElements.indexOf(document.activeElement as HTMLElement);
    if (focusedIndex < 0) return;
    const laneAt = (index: number) => barElements[index]?.dataset["lane"];
    const firstInAdjacentLane = (step: 1 | -1): number => {
      let next = focusedIndex;
      while (laneAt(next) === laneAt(focusedIndex) && next >= 0 && next < barElements.length)
        next += step;
      return next;
    };
    const targets: Record<string, number> = {
      ArrowRight: focusedIndex + 1,
      ArrowLeft: focusedIndex - 1,
      ArrowDown: firstInAdjacentLane(1),
      ArrowUp: firstInAdjacentLane(-1),
      Home: 0,
      End: barElements.length - 1,
    };
    const target = targets[event.key];
    if (target === undefined) return;
    event.preventDefault();
    tabStopIndex = Math.max(0, Math.min(barElements.length - 1, target));
    barElements[tabStopIndex]?.focus();
  }
</script>

<div class="timeline">
  <p class="description" role="status">
    {#if hoveredInstance}{describeInstance(hoveredInstance, today, nodeName)}{:else}<TimelineKey
      />{/if}
  </p>
  <div class="scroller">
    <div class="axis" aria-hidden="true">
      {#each marks as { at, left } (at)}
        {#if left > LEFT_MARGIN && left < width - RIGHT_MARGIN}
          <span style:left="{left}px" title={formatDateTime(at)}>{tickLabel(at, axis.step)}</span>
        {/if}
      {/each}
      <span class="now">now</span>
    </div>
    {@render overview?.(scale.start, now)}
    <!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
    <div
      bind:this={chart}
      bind:clientWidth={width}
      class="chart"
      role="group"
      aria-label="Placement of {rangeLabel}, {pluralize(nodes.length, 'lane')}"
      style:height="{height}px"
      {onkeydown}
    >
      {#each marks as { at, left } (at)}<i class="mark" style:left="{left}px"></i>{/each}
      {#each lanes as lane (lane.view.id)}
        <div class="lane" style:top="{lane.top}px" style:height="{lane.height}px">
          <p>
            <StatusMark {...nodeStatus(lane.view)} bare />
            <a class="clip" href={nodeHref(lane.view.id)}>{lane.view.name}</a>
            {#if lane.view.scheduling}<span class="quiet">{nodeStatus(lane.view).label}</span>{/if}
            {#if lane.bars.length === 0}<span class="quiet">no agents</span>{/if}
            {#if lane.hidden > 0}
              <span class="quiet">{count(lane.hidden)} more in the table</span>
            {/if}
          </p>
          <div class="floor">
            {#each lane.shades as shade (`${shade.label} ${shade.from}`)}
              <Hatching
                away={shade.away}
                {...stripOf(shade, scale)}
                title="{shade.label} from {formatTime(shade.from, today)}{shade.until === null
                  ? ''
                  : ` until ${formatTime(shade.until, today)}`}"
              />
            {/each}
          </div>
        </div>
      {/each}
      <svg {width} {height} aria-hidden="true">
        {#each moves as move (move.id)}
          <path d={move.path} class={{ hovered: move.id === hoveredId }} />
        {/each}
      </svg>
      {#each bars as bar, i (bar.instance.id)}
        <InstanceBar
          {bar}
          {today}
          isTabStop={i === Math.min(tabStopIndex, bars.length - 1)}
          {nodeName}
          onhover={(on) => (hoveredId = on ? bar.instance.id : undefined)}
          onfocus={() => (tabStopIndex = i)}
        />
      {/each}
    </div>
  </div>
</div>

<style>
  .timeline {
    display: flex;
    flex: 1 1 auto;
    flex-direction: column;
    min-height: 0;
  }

  .description {
    display: flex;
    flex: none;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-4);
    min-height: calc(2 * var(--line-body) + var(--space-2));
    padding: var(--space-1) var(--space-4);
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  .scroller {
    flex: 1 1 auto;
    min-height: 0;
    padding: 0 var(--space-4) var(--space-1);
    overflow-y: auto;
  }

  .axis {
    position: sticky;
    top: 0;
    z-index: var(--layer-sticky);
    height: var(--space-6);
    border-bottom: var(--border-thin) solid var(--color-line-strong);
    background: var(--color-ground);
    color: var(--color-text-quiet);
    font-size: var(--text-tiny);
    font-variant-numeric: tabular-nums;
  }

  .axis span {
    position: absolute;
    bottom: var(--space-half);
    transform: translateX(-50%);
  }

  .axis .now {
    right: 0;
    transform: none;
  }

  .chart {
    position: relative;
    overflow: hidden;
  }

  .mark {
    position: absolute;
    top: 0;
    bottom: 0;
    border-left: var(--border-thin) solid var(--color-grid);
  }

  .lane {
    position: absolute;
    right: 0;
    left: 0;
    border-bottom: var(--border-thin) solid var(--color-line);
  }

  .lane p {
    display: flex;
    align-items: center;
    gap: var(--space-2);
    height: var(--space-6);
    font-size: var(--text-small);
    white-space: nowrap;
  }

  .floor {
    position: absolute;
    inset: var(--space-6) 0 0;
  }

  svg {
    position: absolute;
    inset: 0;
    pointer-events: none;
  }

  path {
    fill: none;
    stroke: var(--color-status-moving);
    stroke-width: 1.5;
  }

  .hovered {
    stroke-width: 3;
  }
</style>
