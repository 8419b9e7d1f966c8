<!-- @component Charts that fit the kind of an agent. A part of the page of an agent. -->
<script lang="ts">
  import Help from "$design/Help.svelte";
  import Section from "$design/Section.svelte";
  import type { AgentGroup } from "$features/agents/rows";
  import { chartsOf, STATUS_CLASSES } from "$features/agents/series";
  import StatusCodes from "$features/agents/StatusCodes.svelte";
  import Chart from "$features/load/Chart.svelte";
  import type { AgentRange } from "$lib/state/availability.svelte";
  import { readAgentSeries } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";

  type Props = { group: AgentGroup; range: AgentRange; nodeName: (id: string) => string };
  const { group, range, nodeName }: Props = $props();

  /** Maximum number of copies in a sum. The series of each copy are read from every computer. */
  const MAX_COPIES = 8;

  let result = $state.raw<Awaited<ReturnType<typeof readAgentSeries>>>();

  const kind = $derived(group.agents[0].kind);
  /** Derived by value, so that a new figure does not restart the polling. */
  const name = $derived(group.id);
  const hasTooManyCopies = $derived(group.agents.length > MAX_COPIES);
  const fault = $derived(result?.ok === false ? result.text : undefined);
  const read = $derived(result?.ok ? result.value : undefined);
  const charts = $derived(
    chartsOf(group.agents[0])
      .flatMap((metric) => read?.series.find((series) => series.metric === metric) ?? [])
      .filter(({ mean }) => mean.some((value) => value !== null)),
  );
  const metricNames = $derived(
    JSON.stringify([...chartsOf(group.agents[0]), ...STATUS_CLASSES.map(({ metric }) => metric)]),
  );

  $effect(() => {
    result = undefined;
    if (hasTooManyCopies) return;
    const { spanS, pollMs } = range;
    const metrics = JSON.parse(metricNames) as ReturnType<typeof chartsOf>;
    const agent = name;
    return repeat(
      pollMs,
      () => readAgentSeries(agent, metrics, spanS),
      (response) => (result = response),
    );
  });
</script>

<Section title="Charts" card>
  {#snippet tools()}
    <span class="quiet">Last {range.label}</span>
    <Help about="the charts">
      <p>The line shows the average, and the pale area above it shows the highest value.</p>
      <p>
        A gap means that there is no data. Latency p95 means that 95 % of responses began within
        this time.
      </p>
      {#if group.agents.length > 1}<p>
          The charts add up all copies. Peaks show the busiest copy.
        </p>{/if}
    </Help>
  {/snippet}
  {#if read && charts.length > 0}
    {#if (kind === "web" || kind === "model") && !group.agents[0].traffic?.is_partial}<StatusCodes
        series={read.series}
      />{/if}
    <div class="charts">
      {#each charts as series (series.metric)}
        <Chart {series} from={read.from} stepS={read.step_s} showsPeak />
      {/each}
    </div>
  {:else if hasTooManyCopies}
    <p class="quiet">Open a copy to see its charts.</p>
  {:else}
    <p class="quiet" role="status">
      {result === undefined ? "Loading…" : (fault ?? "No data in this time range.")}
    </p>
  {/if}
  {#if read && read.silent.length > 0}
    <p class="note quiet">
      No answer from {read.silent.map(nodeName).join(", ")}: data may be missing.
    </p>
  {/if}
  {#if kind === "tcp"}
    <p class="note quiet">
      Programs on the same computer connect directly. Their connections are not counted.
    </p>
  {/if}
</Section>

<style>
  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-chart)), 1fr));
    gap: var(--space-4) var(--space-6);
  }

  .note {
    margin-top: var(--space-3);
    font-size: var(--text-small);
  }
</style>
