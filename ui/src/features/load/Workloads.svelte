<!-- @component Agents and jobs that kept a computer busy in a period, with their shares of its CPUs. -->
<script lang="ts">
  import type { ComputerLoad } from "$lib/ipc/bindings";
  import { formatMetric } from "$lib/format/metric";
  import { formatTime } from "$lib/format/time";
  import { agentHref, pageHref } from "$lib/state/route.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  import { workloadRows } from "./summary";

  type Props = {
    computer: ComputerLoad;
    limit: number;
    /** Time of the figures; null if they are averages of the period. */
    at?: number | null;
  };
  const { computer, limit, at = null }: Props = $props();

  /** Share of the CPUs in percent below which a bar is too short to be recognised. */
  const MIN_BAR = 10;

  const rows = $derived(workloadRows(computer, limit));
  const exists = (name: string) => cluster.agents.some(({ id }) => id === name);
  const formatShare = (cpu: number) =>
    cpu < 0.1 ? "< 0.1 %" : formatMetric("percent", Number(cpu.toFixed(1)));
</script>

{#if computer.workloads === null}
  <p class="quiet">{computer.name} did not report its agents and jobs.</p>
{:else}
  <table aria-label="What kept {computer.name} busy">
    <thead>
      <tr>
        <th scope="col"
          >Busy with, {at === null ? "on average" : `at ${formatTime(at, Date.now())}`}</th
        >
        <th scope="col" class="number" title="Average share of the whole computer">CPU</th>
        <th scope="col" class="number memory" title="Highest use">Memory</th>
      </tr>
    </thead>
    <tbody>
      {#each rows as { kind, name, cpu, memory } (`${kind} ${name}`)}
        <tr>
          <th scope="row" class={{ quiet: kind === "rest" }} title={name}>
            {#if kind === "agent" && exists(name)}<a href={agentHref(name)}>{name}</a
              >{:else if kind === "job"}<a href={pageHref("jobs")}>{name}</a>{:else}{name}{/if}
            {#if kind === "job"}<span class="quiet">job</span>{/if}
            {#if cpu !== null && cpu >= MIN_BAR}
              <i class={{ rest: kind === "rest" }} style:width="{Math.min(100, cpu)}%"></i>
            {/if}
          </th>
          <td class="number">{cpu === null ? "–" : formatShare(cpu)}</td>
          <td class="number quiet">{memory === null ? "–" : formatMetric("bytes", memory)}</td>
        </tr>
      {/each}
    </tbody>
  </table>
{/if}

<style>
  table,
  p {
    font-size: var(--text-small);
  }

  table {
    width: 100%;
    height: fit-content;
    border-collapse: collapse;
    table-layout: fixed;
  }

  th {
    position: relative;
    overflow: hidden;
    font-weight: var(--weight-normal);
    text-align: left;
    text-overflow: ellipsis;
    white-space: nowrap;
  }

  tbody th {
    height: var(--size-control-small);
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
    width: calc(var(--size-scale) + var(--space-3));
  }

  a {
    text-decoration: none;
  }

  i {
    position: absolute;
    bottom: 0;
    left: 0;
    height: var(--size-stripe);
    border-radius: var(--radius-round);
    background: var(--color-series-first);
  }

  i.rest {
    background: var(--color-line-strong);
  }
</style>
