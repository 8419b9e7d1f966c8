<!-- @component Table of members with their resources and usage. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import type { Column } from "$design/grid";
  import Meter from "$design/Meter.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { freshness, isReachable, nodeStatus, NODE_STATES, versionsOf } from "$lib/format/node";
  import { byName } from "$lib/format/id";
  import { count, pluralize, memory, percent } from "$lib/format/number";
  import type { Trend } from "$lib/state/trend.svelte";

  type Props = {
    nodes: readonly NodeView[];
    trendOf: (node: string) => Trend | undefined;
    onselect: (id: string) => void;
  };
  const { nodes, trendOf, onselect }: Props = $props();

  const cpuShare = (node: NodeView): number =>
    node.cpus === 0 ? 0 : node.cpu_percent / node.cpus / 100;
  const memoryShare = (node: NodeView): number =>
    node.memory_mib === 0 ? 0 : node.used_mib / node.memory_mib;
  const diskShare = ({ disk_mib, disk_used_mib }: NodeView): number =>
    disk_mib ? (disk_used_mib ?? 0) / disk_mib : 0;
  const diskText = ({ state, disk_used_mib }: NodeView): string =>
    isReachable(state) && disk_used_mib !== undefined ? memory(disk_used_mib) : "";
  const states = Object.keys(NODE_STATES);

  const versionColumn: Column<NodeView> = {
    key: "version",
    title: "Version",
    width: "72px",
    from: 480,
    order: (a, b) => byName(a.version, b.version),
  };
  const columns: Column<NodeView>[] = [
    {
      key: "name",
      title: "Name",
      width: "minmax(110px, 1.6fr)",
      order: (a, b) => byName(a.name, b.name),
    },
    {
      key: "state",
      title: "State",
      width: "124px",
      order: (a, b) => states.indexOf(a.state) - states.indexOf(b.state),
    },
    {
      key: "agents",
      title: "Running",
      width: "64px",
      order: (a, b) => a.agents - b.agents,
    },
    {
      key: "cpu",
      title: "CPU",
      width: "124px",
      from: 400,
      order: (a, b) => cpuShare(a) - cpuShare(b),
    },
    {
      key: "memory",
      title: "Memory used",
      width: "148px",
      from: 720,
      order: (a, b) => memoryShare(a) - memoryShare(b),
    },
    {
      key: "disk",
      title: "Disk used",
      width: "148px",
      from: 880,
      order: (a, b) => diskShare(a) - diskShare(b),
    },
  ];
  /** The version matters only while the computers differ in it. */
  const visibleColumns = $derived(
    versionsOf(nodes).length > 1 ? [...columns, versionColumn] : columns,
  );
</script>

<DataGrid
  label="Computers"
  rows={nodes}
  columns={visibleColumns}
  id={(node) => node.id}
  selected={null}
  {onselect}
>
  {#snippet cell(node, key)}
    {#if key === "name"}
      <span class="clip name">{node.name}</span>{#if node.this}<span class="this">you</span>{/if}
    {:else if key === "state"}
      <StatusMark {...nodeStatus(node)} />
      {#if node.seen_by.length > 0}
        <span
          class="otherwise clip"
          title="{pluralize(node.seen_by.length, 'other member')} {node.seen_by.length === 1
            ? 'reports'
            : 'report'} another state"
        >
          disputed
        </span>
      {/if}
    {:else if key === "agents"}
      {count(node.agents)}
    {:else if key === "version"}
      {node.version || "–"}
    {:else if !isReachable(node.state)}
      <span class="quiet" title="No data while the computer is unreachable">–</span>
    {:else if key === "cpu"}
      <Meter
        share={cpuShare(node)}
        past={trendOf(node.id)}
        text={percent(100 * cpuShare(node))}
        label="CPU"
        aging={freshness(node.state) === "aging"}
      />
    {:else if key === "memory"}
      <Meter
        share={memoryShare(node)}
        text={memory(node.used_mib)}
        label="Memory"
        aging={freshness(node.state) === "aging"}
      />
    {:else if diskText(node) === ""}
      <span class="quiet" title="Not measured">–</span>
    {:else}
      <Meter share={diskShare(node)} text={diskText(node)} label="Disk" />
    {/if}
  {/snippet}
</DataGrid>

<style>
  .name {
    font-weight: var(--weight-medium);
  }

  .this {
    flex: none;
    margin-left: var(--space-2);
    color: var(--color-text-quiet);
    font-size: var(--text-tiny);
  }

  .otherwise {
    flex: 1;
    margin-left: var(--space-2);
    color: var(--color-text-soft);
    font-size: var(--text-tiny);
  }
</style>
