<!-- @component One computer among several side by side: its charts, and what kept it busy. -->
<script lang="ts">
  import type { ComputerLoad, LoadView } from "$lib/ipc/bindings";
  import { containersOf, followContainers } from "$lib/state/containers.svelte";
  import { StepLoad } from "$lib/state/load.svelte";
  import type { Interval } from "$lib/state/period";
  import { nodeHref } from "$lib/state/route.svelte";

  import Chart from "./Chart.svelte";
  import {
    chartsOf,
    describeCopy,
    describePeak,
    isMainChart,
    type LoadChart,
    seriesOf,
  } from "./summary";
  import { causeOf } from "./shares";
  import Workloads from "./Workloads.svelte";

  type Props = {
    computer: ComputerLoad;
    view: LoadView;
    badge: string | null;
    moment: number | null;
    /** Load of the computer at `moment`, once it is read. */
    momentLoad: ComputerLoad | undefined;
    onzoom: (interval: Interval) => void;
    onpick: (time: number) => void;
  };
  const { computer, view, badge, moment, momentLoad, onzoom, onpick }: Props = $props();
  const id = $props.id();

  /** Seconds in which the cause of a peak is searched. A burst often peaks in its first second. */
  const CAUSE_SECONDS = 6;

  const charts = $derived(chartsOf(computer, view.computers));
  const cpu = $derived(seriesOf(computer, "cpu"));
  const peak = $derived(cpu && describePeak(cpu, Date.now()));
  const copyNote = $derived(describeCopy(computer, Date.now()));

  const peakLoad = new StepLoad();
  // Each poll replaces the props, so only a change of these values may read the peak again.
  const node = $derived(computer.node);
  const peakTime = $derived(cpu?.summary?.peak?.at);
  /** The cause of a fresh peak is complete only after the following step. */
  const isPeakFresh = $derived(
    (peakTime ?? 0) >= view.from + (view.steps - 2) * view.step_s * 1_000,
  );
  const peakCause = $derived.by(() => {
    const load = peakLoad.get(node);
    const cause = load && causeOf(load);
    return cause ? `, busy with ${cause.name}` : "";
  });

  $effect(() => followContainers());
  $effect(() => {
    void isPeakFresh;
    return peakTime === undefined ? undefined : peakLoad.read(peakTime, 1, node, CAUSE_SECONDS);
  });
</script>

{#snippet group(entries: LoadChart[])}
  <div class="charts">
    {#each entries as { series, details } (details.label)}
      <Chart {series} {details} from={view.from} stepS={view.step_s} {moment} {onzoom} {onpick} />
    {/each}
  </div>
{/snippet}

<section aria-labelledby={id}>
  <header>
    <h2 {id}><a href={nodeHref(computer.node)}>{computer.name}</a></h2>
    {#if badge !== null}<span class="badge">{badge}</span>{/if}
    {#if copyNote}<p class="quiet">{copyNote}</p>{/if}
    {#if peak && peakTime !== undefined}
      <button title="Show what happened then" onclick={() => onpick(peakTime)}>
        {peak}{peakCause}
      </button>
    {/if}
  </header>
  {@render group(charts.filter(({ series }) => isMainChart(series)))}
  <Workloads
    {computer}
    {view}
    containers={containersOf(node).groups}
    {moment}
    {momentLoad}
    {onzoom}
    {onpick}
  />
  {@render group(charts.filter(({ series }) => !isMainChart(series)))}
</section>

<style>
  /* The parts of neighbouring computers begin at the same height. */
  section {
    display: grid;
    grid-row: span 4;
    grid-template-columns: minmax(0, 1fr);
    grid-template-rows: subgrid;
    gap: var(--space-3);
    padding: var(--space-3);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  header {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-content: start;
    align-items: center;
    gap: 0 var(--space-2);
  }

  p {
    grid-column: 1 / -1;
    font-size: var(--text-small);
  }

  h2 {
    font-size: var(--text-lead);
    overflow-wrap: anywhere;
  }

  a {
    color: inherit;
    text-decoration: none;
  }

  .badge {
    padding: 0 var(--space-2);
    border-radius: var(--radius-round);
    background: var(--color-soft-active);
    font-size: var(--text-small);
    font-weight: var(--weight-medium);
  }

  button {
    grid-column: 1 / -1;
    justify-self: start;
    min-height: var(--size-control-small);
    padding: 0;
    border: 0;
    background: none;
    color: var(--color-link);
    font-size: var(--text-small);
    text-align: left;
    cursor: pointer;
  }

  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-chart)), 1fr));
    align-content: start;
    gap: var(--space-3) var(--space-6);
  }
</style>
