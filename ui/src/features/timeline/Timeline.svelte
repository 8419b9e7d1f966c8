<!-- @component Placement timeline: a lane for each node, a bar for each instance. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import { nodeStatus } from "$lib/format/node";
  import { count, counted } from "$lib/format/number";
  import { moment, formatTime } from "$lib/format/time";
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
    /** Description of that span. */
    what: string;
    nodeName: (id: string) => string;
  };
  const { nodes, instances, cordons, absences, now, range, what, nodeName }: Props = $props();

  /** Width of an axis label, in pixels. */
  const LABEL = 64;
  /** Labels are centred on their ticks. These are the margins at the left edge and before `now`. */
  const [EDGE, BEFORE_NOW] = [22, 56];

  let width = $state(0);
  let chart = $state<HTMLElement>();
  let hoveredId = $state<string>();
  let stop = $state(0);

  const scale = $derived({ start: now - range, now, width });
  const today = $derived(new Date(now).setHours(0, 0, 0, 0));
  const axis = $derived(axisOf([scale.start, now], { width, room: LABEL }));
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
    const all = [...(chart?.querySelectorAll<HTMLElement>("[data-stop]") ?? [])];
    const at = all.indexOf(document.activeElement as HTMLElement);
    if (at < 0) return;
    const lane = (index: number) => all[index]?.dataset["lane"];
    const beyond = (step: 1 | -1): number => {
      let next = at;
      while (lane(next) === lane(at) && next >= 0 && next < all.length) next += step;
      return next;
    };
    const targets: Record<string, number> = {
      ArrowRight: at + 1,
      ArrowLeft: at - 1,
      ArrowDown: beyond(1),
      ArrowUp: beyond(-1),
      Home: 0,
      End: all.length - 1,
    };
    const target = targets[event.key];
    if (target === undefined) return;
    event.preventDefault();
    stop = Math.max(0, Math.min(all.length - 1, target));
    all[stop]?.focus();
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
        {#if left > EDGE && left < width - BEFORE_NOW}
          <span style:left="{left}px" title={moment(at)}>{tickLabel(at, axis.step)}</span>
        {/if}
      {/each}
      <span class="now">now</span>
    </div>
    <!-- svelte-ignore a11y_no_noninteractive_element_interactions -->
    <div
      bind:this={chart}
      bind:clientWidth={width}
      class="chart"
      role="group"
      aria-label="Placement of {what}, {counted(nodes.length, 'lane')}"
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
          stop={i === Math.min(stop, bars.length - 1)}
          {nodeName}
          onhover={(on) => (hoveredId = on ? bar.instance.id : undefined)}
          onfocus={() => (stop = i)}
        />
      {/each}
    </div>
  </div>
</div>

<style>
  .timeline {
    display: flex;
    flex: 1;
    flex-direction: column;
    min-height: 0;
  }

  .description {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0 var(--space-4);
    min-height: calc(2 * var(--line-body) + var(--space-2));
    padding: var(--space-1) var(--space-4);
    color: var(--color-text-soft);
    font-size: var(--text-small);
  }

  .scroller {
    flex: 1;
    min-height: 0;
    padding: 0 var(--space-4) var(--space-4);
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
