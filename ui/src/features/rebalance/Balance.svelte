<!-- @component Number of agents on each node before and after the planned moves. -->
<script lang="ts">
  import Table from "$design/Table.svelte";
  import { count } from "$lib/format/number";

  import type { Change } from "./balance";

  type Props = { changes: readonly Change[]; nodeName: (id: string) => string };
  const { changes, nodeName }: Props = $props();

  const maxAgents = $derived(
    Math.max(1, ...changes.flatMap(({ before, after }) => [before, after])),
  );
  const barWidth = (agentCount: number): string =>
    `${((100 * agentCount) / maxAgents).toFixed(1)}%`;
</script>

<Table dense>
  <thead>
    <tr>
      <th scope="col">Computer</th>
      <th scope="col">Agents</th>
      <th scope="col" class="number">Now</th>
      <th scope="col" class="number">After</th>
    </tr>
  </thead>
  <tbody>
    {#each changes as { node, before, after } (node)}
      <tr>
        <th scope="row">{nodeName(node)}</th>
        <td class="bars" aria-hidden="true">
          <span class="bar">
            {#if before > 0}<i class="before" style:width={barWidth(before)}></i>{/if}
            <i class="after" style:width={barWidth(after)}></i>
          </span>
        </td>
        <td class="number">{count(before)}</td>
        <td class="number then">{count(after)}</td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .number {
    width: var(--size-scale);
  }

  .then {
    font-weight: var(--weight-strong);
  }

  .bar {
    position: relative;
    display: block;
    height: var(--space-3);
  }

  .bar i {
    position: absolute;
    top: 0;
    bottom: 0;
    left: 0;
    border-radius: var(--radius-small);
  }

  .before {
    border: var(--border-thin) dashed var(--color-line-control);
  }

  .after {
    background: var(--color-accent);
    opacity: 0.72;
  }
</style>
