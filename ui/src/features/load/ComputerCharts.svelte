<!-- @component All charts of one computer and what kept it busy, with a choice of the period. -->
<script lang="ts">
  import { LoadHistory } from "$lib/state/load.svelte";
  import { DEFAULT_PERIOD, type Interval, limited } from "$lib/state/period";

  import Chart from "./Chart.svelte";
  import PeriodPicker from "./PeriodPicker.svelte";
  import { chartsOf, describeCopy, isMainChart } from "./summary";
  import Workloads from "./Workloads.svelte";

  type Props = { node: string };
  const { node }: Props = $props();

  const history = new LoadHistory();
  let period = $state.raw(DEFAULT_PERIOD);

  /** The id alone, so that a new row of the same computer does not restart the polling. */
  const nodeId = $derived(node);
  const view = $derived(history.view);
  const computer = $derived(view?.computers.find((computer) => computer.node === nodeId));
  const charts = $derived(computer ? chartsOf(computer, [computer]) : []);
  const lastMainChart = $derived(charts.findLastIndex(({ series }) => isMainChart(series)));
  const copyNote = $derived(computer && describeCopy(computer, Date.now()));

  $effect(() => history.follow(period, nodeId));

  function onzoom(interval: Interval) {
    period = { ...period, zoom: limited(interval, Date.now()) };
  }
</script>

<div class="history" aria-busy={history.isLoading}>
  <PeriodPicker {period} {view} onchange={(chosen) => (period = chosen)} />
  {#if history.fault !== null}<p role="alert">{history.fault}</p>{/if}
  {#if copyNote}<p class="quiet">{copyNote}</p>{/if}
  {#if view === undefined || computer === undefined}
    {#if history.fault === null}<p class="quiet" role="status">Loading…</p>{/if}
  {:else if !computer.answered && !copyNote}
    <p class="quiet">{computer.name} is offline, and no other computer has its history.</p>
  {:else if computer.series.length === 0}
    <p class="quiet">No data in this time range.</p>
  {:else}
    <div class="charts">
      {#each charts as { series, details }, index (details.label)}
        <Chart
          {series}
          {details}
          from={view.from}
          stepS={view.step_s}
          {onzoom}
          showsPeak={isMainChart(series)}
        />
        {#if index === lastMainChart}<Workloads {computer} {view} {onzoom} />{/if}
      {/each}
    </div>
  {/if}
</div>

<style>
  .history {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--space-3);
  }

  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-chart)), 1fr));
    gap: var(--space-4) var(--space-6);
  }
</style>
