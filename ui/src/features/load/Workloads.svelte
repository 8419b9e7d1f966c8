<!-- @component What kept a computer busy in a period. The table is the legend of its charts. -->
<script lang="ts">
  import type { ComputerLoad, Workload } from "$lib/ipc/bindings";
  import { formatMetric } from "$lib/format/metric";
  import { formatTime } from "$lib/format/time";
  import { agentHref, pageHref } from "$lib/state/route.svelte";
  import { cluster } from "$lib/state/cluster.svelte";

  import { MIN_PERCENT, notableWorkloads, remainingCpu } from "./shares";

  type Props = {
    computer: ComputerLoad;
    /** Selected time, whose load replaces the averages of the period. */
    moment?: { at: number; load: ComputerLoad } | null;
  };
  const { computer, moment = null }: Props = $props();

  const shown = $derived(moment?.load ?? computer);
  const rest = $derived(remainingCpu(shown));
  const keyOf = ({ kind, name }: Workload) => `${kind} ${name}`;
  const layers = $derived(notableWorkloads(computer).map(keyOf));

  const exists = (name: string) => cluster.agents.some(({ id }) => id === name);
  const formatShare = (cpu: number) =>
    cpu < MIN_PERCENT ? "" : formatMetric("percent", Number(cpu.toFixed(1)));
</script>

<table aria-label="What kept {computer.name} busy">
  <thead>
    <tr>
      <th scope="col">Usage {moment ? `at ${formatTime(moment.at, Date.now())}` : "on average"}</th>
      <th scope="col" class="number" title="Average share of the whole computer">CPU</th>
      <th scope="col" class="number memory" title="Highest use">Memory</th>
    </tr>
  </thead>
  <tbody>
    {#each notableWorkloads(shown) as workload (keyOf(workload))}
      {@const { kind, name, cpu_percent: cpu, memory_bytes: memory } = workload}
      {@const layer = layers.indexOf(keyOf(workload))}
      <tr>
        <th scope="row" title={name}>
          <i style:background={layer < 0 ? null : `var(--color-layer-${layer})`}></i>
          {#if kind === "agent" && exists(name)}<a href={agentHref(name)}>{name}</a
            >{:else if kind === "job"}<a href={pageHref("jobs")}>{name}</a>{:else}{name}{/if}
          {#if kind !== "agent"}<span class="quiet">{kind}</span>{/if}
        </th>
        <td class="number">{cpu === null ? "–" : formatShare(cpu)}</td>
        <td class="number quiet">{memory === null ? "–" : formatMetric("bytes", memory)}</td>
      </tr>
    {/each}
    {#if rest >= MIN_PERCENT}
      <tr>
        <th scope="row" class="quiet"><i></i> Everything else</th>
        <td class="number">{formatShare(rest)}</td>
        <td class="number quiet">–</td>
      </tr>
    {/if}
  </tbody>
</table>

<style>
  table {
    width: 100%;
    height: fit-content;
    border-collapse: collapse;
    table-layout: fixed;
    font-size: var(--text-small);
  }

  th {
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
    display: inline-block;
    width: var(--size-dot);
    height: var(--size-dot);
    margin-right: var(--space-1);
    background: var(--color-line-strong);
  }
</style>
