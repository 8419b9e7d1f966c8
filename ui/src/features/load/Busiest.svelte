<!-- @component Agents by load, busiest first, with their latest or averaged metrics. -->
<script lang="ts">
  import Segments from "$design/Segments.svelte";
  import Table from "$design/Table.svelte";
  import type { Metric, MetricsNow } from "$lib/ipc/bindings";
  import { formatChange, formatMetric, METRICS } from "$lib/format/metric";

  type Props = {
    rows: readonly MetricsNow[];
    nodeName: (id: string) => string;
    chosen: string | null;
    onchoose: (agent: string) => void;
  };
  const { rows, nodeName, chosen, onchoose }: Props = $props();

  const COLUMNS = [
    "agent_cpu",
    "agent_memory",
    "agent_mailbox",
    "agent_messages",
    "agent_errors",
    "agent_restarts",
  ] as const satisfies Metric[];
  const FORMS = [
    { value: "value", label: "Average" },
    { value: "change", label: "Change", hint: "Since the time before, as long" },
  ] as const;
  const MAX_SHOWN = 20;

  let sortMetric = $state<(typeof COLUMNS)[number]>(COLUMNS[0]);
  let chosenForm = $state<(typeof FORMS)[number]["value"]>("value");

  /** Only averages have a change to show. */
  const averaged = $derived(
    rows.some(({ values }) => values.some(({ change }) => change !== null)),
  );
  const form = $derived(averaged ? chosenForm : "value");
  const valueOf = (row: MetricsNow, metric: Metric) =>
    row.values.find((value) => value.metric === metric);
  const rank = (row: MetricsNow, metric: Metric) => valueOf(row, metric)?.[form] ?? -Infinity;
  const agents = $derived(
    rows
      .flatMap((row) => ("agent" in row.subject ? [{ ...row, agent: row.subject.agent }] : []))
      .sort(
        (a, b) =>
          rank(b, sortMetric) - rank(a, sortMetric) ||
          rank(b, "agent_messages") - rank(a, "agent_messages") ||
          a.agent.localeCompare(b.agent),
      ),
  );

  function format(row: MetricsNow, metric: (typeof COLUMNS)[number]): string {
    const value = valueOf(row, metric);
    const { unit } = METRICS[metric];
    if (value === undefined) return "–";
    return form === "change" ? formatChange(unit, value.change) : formatMetric(unit, value.value);
  }
</script>

{#if agents.length === 0}
  <p class="quiet">No agents running. <code>covey start NAME --builtin counter</code></p>
{:else}
  {#if averaged}
    <Segments label="Show" options={FORMS} value={form} onchange={(form) => (chosenForm = form)} />
  {/if}
  <div class="wide">
    <Table dense layout="auto">
      <thead>
        <tr>
          <th scope="col">Agent</th>
          <th scope="col">Computer</th>
          {#each COLUMNS as metric (metric)}
            <th
              scope="col"
              class="number"
              aria-sort={metric === sortMetric ? "descending" : undefined}
              ><button class="title" onclick={() => (sortMetric = metric)}
                >{METRICS[metric].label}{metric === sortMetric ? " ↓" : ""}</button
              ></th
            >
          {/each}
        </tr>
      </thead>
      <tbody>
        {#each agents.slice(0, MAX_SHOWN) as row (`${row.agent} ${row.node}`)}
          <tr class={{ chosen: row.agent === chosen }}>
            <th scope="row">
              <button
                class="link"
                aria-pressed={row.agent === chosen}
                onclick={() => {
                  onchoose(row.agent);
                }}>{row.agent}</button
              >
            </th>
            <td>{nodeName(row.node)}</td>
            {#each COLUMNS as metric (metric)}
              <td class="number">{format(row, metric)}</td>
            {/each}
          </tr>
        {/each}
      </tbody>
    </Table>
  </div>
  {#if agents.length > MAX_SHOWN}<p class="quiet">Shows {MAX_SHOWN} of {agents.length}.</p>{/if}
{/if}

<style>
  .wide {
    overflow-x: auto;
  }

  .chosen {
    background: var(--color-selected);
  }

  .title {
    color: inherit;
    white-space: nowrap;
  }

  .link {
    padding: 0;
    border: 0;
    background: none;
    color: var(--color-link);
    cursor: pointer;
  }
</style>
