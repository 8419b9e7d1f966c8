<!-- @component All charts of one computer and what kept it busy, with a choice of the period. -->
<script lang="ts">
  import { LoadHistory } from "$lib/state/load.svelte";
  import { DEFAULT_PERIOD, type Interval, limited } from "$lib/state/period";

  import Chart from "./Chart.svelte";
  import PeriodPicker from "./PeriodPicker.svelte";
  import { chartsOf } from "./summary";
  import Workloads from "./Workloads.svelte";

  type Props = { node: string };
  const { node }: Props = $props();

  const MAX_WORKLOADS = 5;
  const history = new LoadHistory();
  let period = $state.raw(DEFAULT_PERIOD);

  /** The id alone, so that a new row of the same computer does not restart the polling. */
  const nodeId = $derived(node);
  const view = $derived(history.view);
  const computer = $derived(view?.computers.find((computer) => computer.node === nodeId));

  $effect(() => history.follow(period, nodeId));

  function onzoom(interval: Interval) {
    period = { ...period, zoom: limited(interval, Date.now()) };
  }
</script>

<div class="history" aria-busy={history.isLoading}>
  <PeriodPicker {period} {view} onchange={(chosen) => (period = chosen)} />
  {#if history.fault !== null}<p role="alert">{history.fault}</p>{/if}
  {#if view === undefined || computer === undefined}
    {#if history.fault === null}<p class="quiet" role="status">Loading…</p>{/if}
  {:else if !computer.answered}
    <p class="quiet">{computer.name} keeps its own history, and cannot be reached now.</p>
  {:else if computer.series.length === 0}
    <p class="quiet">{computer.name} measured nothing in this time range.</p>
  {:else}
    <div class="charts">
      {#each chartsOf(computer, [computer]) as { series, details } (details.label)}
        <Chart {series} {details} from={view.from} stepS={view.step_s} {onzoom} />
      {/each}
      <Workloads {computer} limit={MAX_WORKLOADS} />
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
