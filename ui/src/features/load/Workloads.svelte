<!--
  @component
  Agents, containers and jobs of a computer in a period: two charts on their own scale, and a table
  that is their legend.
-->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import type { ComputerLoad, ContainerGroup, LoadView, Workload } from "$lib/ipc/bindings";
  import { formatCpuShare, formatMetric } from "$lib/format/metric";
  import { formatTime } from "$lib/format/time";
  import { cluster } from "$lib/state/cluster.svelte";
  import type { Interval } from "$lib/state/period";
  import { agentHref, pageHref } from "$lib/state/route.svelte";

  import Chart from "./Chart.svelte";
  import { keyOf, rankedWorkloads, shadedWorkloads } from "./shares";
  import { workloadCharts } from "./summary";

  type Props = {
    computer: ComputerLoad;
    view: LoadView;
    /** Containers that exist now. The stopped ones are marked, or added to the table. */
    containers?: readonly ContainerGroup[];
    /** Selected time. Once its load is read, that replaces the averages of the period. */
    moment?: number | null;
    momentLoad?: ComputerLoad | undefined;
    onzoom: (interval: Interval) => void;
    onpick?: (time: number) => void;
  };
  const {
    computer,
    view,
    containers = [],
    moment = null,
    momentLoad,
    onzoom,
    onpick,
  }: Props = $props();

  /** Number of rows that are shown at first; as many as there are different shades. */
  const OPEN_ROWS = 12;
  const MAX_PROGRAMS = 3;
  const UNUSED = { cpu_percent: null, memory_bytes: null, cpu: [], memory: [] };

  let isUnfolded = $state(false);
  let chosenKey = $state<string>();

  const shaded = $derived(shadedWorkloads(computer));
  const chosen = $derived(shaded.find(({ workload }) => keyOf(workload) === chosenKey));
  const charts = $derived(workloadCharts(chosen ? [chosen] : shaded, view));

  const shownAt = $derived(momentLoad ? moment : null);
  const shown = $derived(shownAt === null ? computer : (momentLoad ?? computer));
  const stopped = $derived(
    containers
      .filter(({ running }) => running === 0 && shownAt === null)
      .map(({ name, is_stack }): Workload => {
        return { kind: is_stack ? "stack" : "container", name, ...UNUSED };
      }),
  );
  const rows = $derived.by(() => {
    const measured = rankedWorkloads(shown);
    const keys = measured.map(keyOf);
    return [...measured, ...stopped.filter((workload) => !keys.includes(keyOf(workload)))];
  });
  const programs = $derived(
    shown.workloads.filter(({ kind }) => kind === "program").slice(0, MAX_PROGRAMS),
  );

  const exists = (name: string) => cluster.agents.some(({ id }) => id === name);
</script>

{#snippet row(workload: Workload)}
  {const { kind, name, cpu_percent: cpu, memory_bytes: memory } = $derived(workload)}
  {const key = $derived(keyOf(workload))}
  {const shade = $derived(shaded.find((other) => keyOf(other.workload) === key)?.shade)}
  {const isChosen = $derived(chosen !== undefined && key === chosenKey)}
  <tr>
    <th scope="row" title={name}>
      {#if shade}
        <button
          class="swatch"
          aria-label="Chart only {name}"
          title="Chart only {name}"
          aria-pressed={isChosen}
          onclick={() => (chosenKey = isChosen ? undefined : key)}
        >
          <i style:background="var(--color-{shade.role})" style:opacity={shade.strength}></i>
        </button>
      {:else}<span class="swatch"></span>{/if}
      {#if kind === "agent" && exists(name)}<a href={agentHref(name)}>
          {name}
        </a>{:else if kind === "job"}<a href={pageHref("jobs")}>{name}</a>{:else}{name}{/if}
      {#if kind !== "agent" && kind !== "rest"}
        <span class="quiet">
          {kind}{stopped.some((other) => keyOf(other) === key) ? ", stopped" : ""}
        </span>
      {/if}
    </th>
    <td class="number">{cpu === null ? "" : formatCpuShare(cpu)}</td>
    <td class="number">{memory === null ? "" : formatMetric("bytes", memory)}</td>
  </tr>
{/snippet}

<div class="workloads">
  {#if rows.length > 0 || charts.length > 0}
    <h3>{chosen ? `Only ${chosen.workload.name}` : "Agents and containers"}</h3>
    <div class="charts">
      {#each charts as { series, details } (series.metric)}
        <Chart {series} {details} from={view.from} stepS={view.step_s} {moment} {onzoom} {onpick} />
      {/each}
    </div>
    <table aria-label="What kept {computer.name} busy">
      <thead>
        <tr>
          <th scope="col">
            Usage {shownAt === null ? "on average" : `at ${formatTime(shownAt, Date.now())}`}
          </th>
          <th scope="col" class="number" title="Share of the whole computer">CPU</th>
          <th scope="col" class="number memory">Peak memory</th>
        </tr>
      </thead>
      <tbody>
        {#each isUnfolded ? rows : rows.slice(0, OPEN_ROWS) as workload (keyOf(workload))}
          {@render row(workload)}
        {/each}
      </tbody>
    </table>
    {#if rows.length > OPEN_ROWS}
      <div>
        <Button small onclick={() => (isUnfolded = !isUnfolded)}>
          {isUnfolded ? "Show fewer" : `Show ${rows.length - OPEN_ROWS} more`}
        </Button>
      </div>
    {/if}
  {/if}
  {#if programs.length > 0}
    <p class="quiet">
      Other busy programs: {programs
        .map(({ name, cpu_percent }) => `${name} (${formatCpuShare(cpu_percent ?? 0)})`)
        .join(", ")}
    </p>
  {/if}
</div>

<style>
  .workloads {
    display: grid;
    grid-column: 1 / -1;
    grid-template-columns: minmax(0, 1fr);
    align-content: start;
    gap: var(--space-2);
    font-size: var(--text-small);
  }

  h3,
  p {
    overflow-wrap: anywhere;
  }

  h3 {
    font-size: var(--text-small);
    font-weight: var(--weight-strong);
  }

  .charts {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(100%, var(--size-chart)), 1fr));
    gap: var(--space-3) var(--space-6);
  }

  table {
    width: 100%;
    border-collapse: collapse;
    table-layout: fixed;
  }

  th {
    overflow: hidden;
    font-weight: var(--weight-normal);
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
  }

  thead th {
    color: var(--color-text-quiet);
    font-size: var(--text-tiny);
  }

  .number {
    width: var(--size-scale);
    text-align: right;
    white-space: nowrap;
  }

  .memory {
    width: calc(var(--size-scale) + var(--space-6));
  }

  a {
    text-decoration: none;
  }

  .swatch {
    display: inline-grid;
    place-items: center;
    width: var(--size-control-small);
    height: var(--size-control-small);
    padding: 0;
    border: 0;
    border-radius: var(--radius-round);
    background: none;
    vertical-align: middle;
    outline-offset: calc(-1 * var(--border-focus));
  }

  button {
    cursor: pointer;
  }

  button:hover,
  button[aria-pressed="true"] {
    background: var(--color-soft-active);
  }

  i {
    width: var(--size-dot);
    height: var(--size-dot);
  }
</style>
