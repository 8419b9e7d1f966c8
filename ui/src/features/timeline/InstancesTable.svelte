<!-- @component The timeline as a table: node, origin and end of each instance. -->
<script lang="ts">
  import DataGrid from "$design/DataGrid.svelte";
  import type { Column } from "$design/grid";
  import { byName } from "$lib/format/id";
  import { count } from "$lib/format/number";
  import { formatDateTime, span, formatTime } from "$lib/format/time";

  import type { Instance } from "./instances";

  type Props = {
    instances: readonly Instance[];
    now: number;
    nodeName: (id: string) => string;
    onselect: (agent: string) => void;
  };
  const { instances, now, nodeName, onselect }: Props = $props();

  const durationOf = (instance: Instance): number => (instance.until ?? now) - instance.from;

  const columns: Column<Instance>[] = [
    {
      key: "agent",
      title: "Agent",
      width: "minmax(90px, 1.2fr)",
      order: (a, b) => byName(a.agent, b.agent) || a.from - b.from,
    },
    {
      key: "node",
      title: "Computer",
      width: "minmax(80px, 1fr)",
      order: (a, b) => byName(nodeName(a.node), nodeName(b.node)) || a.from - b.from,
    },
    {
      key: "from",
      title: "From",
      width: "96px",
      align: "end",
      order: (a, b) => a.from - b.from,
    },
    {
      key: "lasted",
      title: "Duration",
      width: "88px",
      align: "end",
      from: 420,
      order: (a, b) => durationOf(a) - durationOf(b),
    },
    {
      key: "restarts",
      title: "Restarts",
      width: "72px",
      align: "end",
      from: 560,
      order: (a, b) => a.restarts.length - b.restarts.length,
    },
    {
      key: "came",
      title: "Moved from",
      width: "minmax(120px, 2fr)",
      from: 640,
    },
    {
      key: "how",
      title: "Ended",
      width: "minmax(120px, 1.6fr)",
      from: 640,
    },
  ];
</script>

<DataGrid
  label="Timeline as a table"
  rows={instances}
  {columns}
  id={(instance) => instance.id}
  onselect={(id) => {
    const instance = instances.find((instance) => instance.id === id);
    if (instance) onselect(instance.agent);
  }}
  sort={{ key: "from", descending: true }}
>
  {#snippet cell(instance, key)}
    {#if key === "agent"}
      <span class="clip name">{instance.agent}</span>
    {:else if key === "node"}
      <span class="clip">{nodeName(instance.node)}</span>
    {:else if key === "from"}
      {#if instance.isStartKnown}
        <span title={formatDateTime(instance.from)}>{formatTime(instance.from, now)}</span>
      {:else}
        <span class="quiet">earlier</span>
      {/if}
    {:else if key === "lasted"}
      {instance.isStartKnown ? span(durationOf(instance)) : "–"}
    {:else if key === "restarts"}
      {count(instance.restarts.length)}
    {:else if key === "came"}
      {const from = $derived(instance.cameFrom)}
      <span class="clip quiet" title={from?.why}>
        {from === null ? "–" : `${nodeName(from.node)}${from.why === "" ? "" : `: ${from.why}`}`}
      </span>
    {:else}
      <span class="clip quiet" title={instance.endDescription}>
        {instance.until === null ? "running" : instance.endDescription}
      </span>
    {/if}
  {/snippet}
</DataGrid>

<style>
  .name {
    font-weight: var(--weight-medium);
  }
</style>
