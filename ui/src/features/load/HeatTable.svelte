<!-- @component The heat map as a table: last, minimum, mean and maximum value of each node. -->
<script lang="ts">
  import Table from "$design/Table.svelte";
  import type { HeatView } from "$lib/ipc/bindings";
  import { formatMetric, metricDisplay } from "$lib/format/metric";

  type Props = {
    heat: HeatView;
    chosen: string | null;
    onchoose: (node: string, moment: null) => void;
  };
  const { heat, chosen, onchoose }: Props = $props();

  const unit = $derived(metricDisplay(heat.metric).unit);
  const rows = $derived(
    heat.rows.map((row) => {
      const samples = row.values.filter((value) => value !== null);
      const ifMeasured = (value: number) => (samples.length === 0 ? null : value);
      return {
        ...row,
        last: row.values.at(-1),
        min: ifMeasured(Math.min(...samples)),
        mean: ifMeasured(samples.reduce((sum, value) => sum + value, 0) / samples.length),
        max: ifMeasured(Math.max(...samples)),
        gaps: heat.steps - samples.length,
      };
    }),
  );
</script>

<Table dense layout="auto" label="{metricDisplay(heat.metric).label} by node">
  <thead>
    <tr>
      <th scope="col">Computer</th>
      <th scope="col" class="number">Last</th>
      <th scope="col" class="number spare">Min</th>
      <th scope="col" class="number">Mean</th>
      <th scope="col" class="number spare">Max</th>
      <th scope="col" class="number">Missing</th>
    </tr>
  </thead>
  <tbody>
    {#each rows as row (row.node)}
      <tr class={{ chosen: row.node === chosen }}>
        <th scope="row" class="wrap">
          <button
            class="link"
            onclick={() => {
              onchoose(row.node, null);
            }}>{row.name}</button
          >
          {#if !row.answered}<span class="quiet">no response</span>{/if}
        </th>
        <td class="number">{formatMetric(unit, row.last)}</td>
        <td class="number spare">{formatMetric(unit, row.min)}</td>
        <td class="number">{formatMetric(unit, row.mean)}</td>
        <td class="number spare">{formatMetric(unit, row.max)}</td>
        <td class="number">{row.gaps} of {heat.steps}</td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .chosen {
    background: var(--color-selected);
  }

  .link {
    padding: 0;
    border: 0;
    background: none;
    color: var(--color-link);
    text-align: left;
    cursor: pointer;
  }
</style>
