<!-- @component One computer among several side by side: its charts, and what kept it busy. -->
<script lang="ts">
  import type { ComputerLoad, LoadView } from "$lib/ipc/bindings";
  import { formatMetric } from "$lib/format/metric";
  import { formatTime } from "$lib/format/time";
  import { StepLoad } from "$lib/state/load.svelte";
  import type { Interval } from "$lib/state/period";
  import { nodeHref } from "$lib/state/route.svelte";

  import Chart from "./Chart.svelte";
  import { chartsOf, describeCause, type LoadChart, seriesOf, summarise } from "./summary";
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

  const MAX_WORKLOADS = 4;

  const charts = $derived(chartsOf(computer, view.computers));
  const cpu = $derived(summarise(seriesOf(computer, "cpu")));
  const peakTime = $derived(view.from + (cpu?.peakStep ?? 0) * view.step_s * 1_000);

  const peakLoad = new StepLoad();
  // Each poll replaces the props, so only a change of these values may read the peak again.
  const node = $derived(computer.node);
  const stepS = $derived(view.step_s);
  const peakCause = $derived.by(() => {
    const load = peakLoad.get(node);
    const cause = load === undefined ? null : describeCause(load);
    return cause === null ? "" : `, when ${cause}`;
  });

  $effect(() => peakLoad.read(peakTime, stepS, node));
</script>

{#snippet chart({ series, details }: LoadChart)}
  <Chart {series} {details} from={view.from} stepS={view.step_s} {moment} {onzoom} {onpick} />
{/snippet}

<section aria-labelledby={id}>
  <header>
    <h2 {id}><a href={nodeHref(computer.node)}>{computer.name}</a></h2>
    {#if badge !== null}<span class="badge">{badge}</span>{/if}
    {#if cpu}
      <button title="Show what happened then" onclick={() => onpick(peakTime)}>
        Peak of {formatMetric("percent", Math.round(cpu.peak))} at {formatTime(
          peakTime,
          Date.now(),
        )}{peakCause}
      </button>
    {/if}
  </header>
  {#if charts[0]}
    {@render chart(charts[0])}
    <Workloads
      computer={momentLoad ?? computer}
      at={momentLoad === undefined ? null : moment}
      limit={MAX_WORKLOADS}
    />
    <div class="charts">
      {#each charts.slice(1) as entry (entry.details.label)}{@render chart(entry)}{/each}
    </div>
  {/if}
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
    align-items: center;
    gap: 0 var(--space-2);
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
