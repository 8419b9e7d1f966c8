<!-- @component Short list of computers: name, CPU, memory and number of agents. -->
<script lang="ts">
  import Meter from "$design/Meter.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { isReachable, nodeStatus } from "$lib/format/node";
  import { count, memory, percent } from "$lib/format/number";
  import { nodeHref } from "$lib/state/route.svelte";
  import type { Trend } from "$lib/state/trend.svelte";

  type Props = { nodes: readonly NodeView[]; trendOf: (node: string) => Trend | undefined };
  const { nodes, trendOf }: Props = $props();

  /** Rows that fit on Home without scrolling. */
  const MAX_SHOWN = 6;

  const isHealthy = (node: NodeView): boolean => nodeStatus(node).tone === "ok";
  /** Faulty computers come first if not all fit. */
  const shownNodes = $derived(
    nodes.length > MAX_SHOWN
      ? nodes.toSorted((a, b) => Number(isHealthy(a)) - Number(isHealthy(b))).slice(0, MAX_SHOWN)
      : nodes,
  );
  const cpu = (node: NodeView): number => (node.cpus === 0 ? 0 : node.cpu_percent / node.cpus);
</script>

<Table dense label="Computers">
  <thead>
    <tr>
      <th scope="col">Name</th>
      <th scope="col" class="cpu">CPU</th>
      <th scope="col" class="memory spare number">Memory</th>
      <th scope="col" class="agents number">Agents</th>
    </tr>
  </thead>
  <tbody>
    {#each shownNodes as node (node.id)}
      <tr>
        <th scope="row" title={node.name}>
          <span class="name">
            <StatusMark {...nodeStatus(node)} bare />
            <a class="clip" href={nodeHref(node.id)}>{node.name}</a>
            {#if node.this}<span class="quiet">you</span>{/if}
          </span>
        </th>
        <td>
          {#if isHealthy(node)}
            <Meter
              share={cpu(node) / 100}
              past={trendOf(node.id)}
              text={percent(cpu(node))}
              label="CPU"
            />
          {:else}
            <span aria-hidden="true">{nodeStatus(node).label}</span>
          {/if}
        </td>
        <td class="spare number">{isReachable(node.state) ? memory(node.used_mib) : "–"}</td>
        <td class="number">{count(node.agents)}</td>
      </tr>
    {/each}
  </tbody>
</Table>

<style>
  .cpu {
    width: 31%;
  }

  .memory {
    width: 20%;
  }

  .agents {
    width: 15%;
  }

  .name {
    display: flex;
    align-items: center;
    gap: var(--space-2);
  }
</style>
