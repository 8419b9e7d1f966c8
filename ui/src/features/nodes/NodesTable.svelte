<!-- @component Table of members with their resources and usage. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import type { Column } from "$design/grid";
  import Meter from "$design/Meter.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import {
    freshness,
    isReachable,
    nodeStatus,
    NODE_STATES,
    osLabel,
    plainAddresses,
    ROLES,
    versionsOf,
  } from "$lib/format/node";
  import { byName } from "$lib/format/id";
  import { count, pluralize, memory, percent } from "$lib/format/number";
  import { coarseSpan } from "$lib/format/time";
  import { nodeHref } from "$lib/state/route.svelte";
  import type { Trend } from "$lib/state/trend.svelte";

  type Props = {
    nodes: readonly NodeView[];
    now: number;
    trendOf: (node: string) => Trend | undefined;
    onselect: (id: string) => void;
  };
  const { nodes, now, trendOf, onselect }: Props = $props();

  const cpuShare = (node: NodeView): number =>
    node.cpus === 0 ? 0 : node.cpu_percent / node.cpus / 100;
  const memoryShare = (node: NodeView): number =>
    node.memory_mib === 0 ? 0 : node.used_mib / node.memory_mib;
  const diskShare = ({ disk_mib, disk_used_mib }: NodeView): number =>
    disk_mib ? (disk_used_mib ?? 0) / disk_mib : 0;
  const diskText = ({ state, disk_used_mib }: NodeView): string =>
    isReachable(state) && disk_used_mib !== undefined ? memory(disk_used_mib) : "";
  const states = Object.keys(NODE_STATES);
  const uptimeOf = ({ state, started }: NodeView): string =>
    started === null || !isReachable(state) ? "–" : coarseSpan(now - started);

  const uptimeColumn: Column<NodeView> = {
    key: "uptime",
    title: "Uptime",
    width: "64px",
    align: "end",
    from: 860,
    order: (a, b) => (b.started ?? now) - (a.started ?? now),
    plain: (node) => uptimeOf(node),
  };
  const versionColumn: Column<NodeView> = {
    key: "version",
    title: "Version",
    width: "72px",
    from: 480,
    order: (a, b) => byName(a.version, b.version),
    plain: (node) => node.version,
  };
  const retireColumn: Column<NodeView> = {
    key: "retire",
    title: "Actions",
    hidesTitle: true,
    width: "60px",
    align: "end",
    from: 1_170,
  };
  const columns: Column<NodeView>[] = [
    {
      key: "name",
      title: "Name",
      width: "minmax(110px, 1.6fr)",
      order: (a, b) => byName(a.name, b.name),
      plain: (node) => node.name,
    },
    {
      key: "state",
      title: "State",
      width: "124px",
      order: (a, b) => states.indexOf(a.state) - states.indexOf(b.state),
      plain: (node) => nodeStatus(node).label,
    },
    {
      key: "agents",
      title: "Running",
      width: "64px",
      order: (a, b) => a.agents - b.agents,
      plain: (node) => count(node.agents),
    },
    {
      key: "cpu",
      title: "CPU",
      width: "124px",
      from: 400,
      order: (a, b) => cpuShare(a) - cpuShare(b),
      plain: (node) => (isReachable(node.state) ? percent(100 * cpuShare(node)) : ""),
    },
    {
      key: "memory",
      title: "Memory used",
      width: "148px",
      from: 800,
      order: (a, b) => memoryShare(a) - memoryShare(b),
      plain: (node) => (isReachable(node.state) ? memory(node.used_mib) : ""),
    },
    {
      key: "disk",
      title: "Disk used",
      width: "148px",
      from: 1_010,
      order: (a, b) => diskShare(a) - diskShare(b),
      plain: (node) => diskText(node),
    },
    {
      key: "address",
      title: "Address",
      width: "minmax(112px, 0.8fr)",
      from: 640,
      plain: (node) => plainAddresses(node.addresses)[0] ?? "",
    },
    {
      key: "role",
      title: "Role",
      width: "72px",
      from: 1_100,
      plain: (node) => ROLES[node.role].label,
    },
    {
      key: "system",
      title: "System",
      width: "minmax(88px, 0.8fr)",
      from: 1_280,
      plain: (node) => `${osLabel(node.os)} ${node.arch}`,
    },
  ];
  const versionsDiffer = $derived(versionsOf(nodes).length > 1);
  /** The version column appears only while versions differ, in place of disk and actions. */
  const visibleColumns = $derived([
    ...columns.filter(({ key }) => key !== "disk" || !versionsDiffer),
    ...(versionsDiffer ? [versionColumn] : []),
    uptimeColumn,
    ...(nodes.length > 1 && !versionsDiffer ? [retireColumn] : []),
  ]);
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
            : 'report'} another state">disputed</span
        >
      {/if}
    {:else if key === "agents"}
      {count(node.agents)}
    {:else if key === "retire"}
      <!-- Not a tab stop: Enter opens the computer's page, which has the same action. -->
      <a
        href={nodeHref(node.id, { do: "retirement" })}
        tabindex="-1"
        onclick={(event) => event.stopPropagation()}>Retire…</a
      >
    {:else if key === "version"}
      {node.version || "–"}
    {:else if key === "role"}
      {ROLES[node.role].label}
    {:else if key === "address"}
      <span class="clip quiet">{plainAddresses(node.addresses)[0] ?? "–"}</span>
    {:else if key === "system"}
      <span class="clip quiet">{osLabel(node.os)} {node.arch}</span>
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
    {:else if key === "uptime"}
      {uptimeOf(node)}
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
