<!-- @component The charts of computers as a table: average or total, and peak, of each measurement. -->
<script lang="ts">
  import Table from "$design/Table.svelte";
  import type { ComputerLoad } from "$lib/ipc/bindings";
  import { formatMetric, METRICS } from "$lib/format/metric";

  import { CHART_LINES, formatOverall, seriesOf } from "./summary";

  type Props = { computers: readonly ComputerLoad[] };
  const { computers }: Props = $props();

  const MAX_WORKLOADS = 3;

  const metrics = $derived(
    CHART_LINES.flatMap((lines) => lines.map(([metric]) => metric)).filter((metric) =>
      computers.some((computer) => seriesOf(computer, metric) !== undefined),
    ),
  );

  function busyWith(computer: ComputerLoad): string {
    if (!computer.answered && computer.copy_until === null) return "Cannot be reached";
    const rows = computer.workloads.filter(({ kind }) => kind !== "rest").slice(0, MAX_WORKLOADS);
    return rows.map(({ name }) => name).join(", ") || "–";
  }
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<div class="wide" role="group" aria-label="Table of the load" tabindex="0">
  <div class="content">
    <Table layout="auto" label="Load by computer">
      <thead>
        <tr>
          <th scope="col">Computer</th>
          {#each metrics as metric (metric)}
            <th scope="col" class="number wrap">{METRICS[metric].label}</th>
          {/each}
          <th scope="col">Busy with</th>
        </tr>
      </thead>
      <tbody>
        {#each computers as computer (computer.node)}
          <tr>
            <th scope="row">{computer.name}</th>
            {#each metrics as metric (metric)}
              {const series = $derived(seriesOf(computer, metric))}
              {const { unit } = $derived(METRICS[metric])}
              <td class="number">
                {#if series}
                  {formatOverall(series)}
                  <span class="quiet">peak {formatMetric(unit, series.summary?.peak?.value)}</span>
                {:else}–{/if}
              </td>
            {/each}
            <td class="wrap">{busyWith(computer)}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  </div>
</div>

<style>
  .wide {
    overflow-x: auto;
  }

  .content {
    min-width: calc(var(--size-dialog-wide) + var(--size-card));
  }

  span {
    display: block;
    font-size: var(--text-tiny);
  }
</style>
