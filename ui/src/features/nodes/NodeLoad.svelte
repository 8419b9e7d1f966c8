<!-- @component Load of a computer, with the share of memory that agents use. -->
<script lang="ts">
  import Properties from "$design/Properties.svelte";
  import Meter from "$design/Meter.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { count, pluralize, memory, percent } from "$lib/format/number";

  type Props = {
    node: NodeView;
    /** Memory that the programs of the node's agents use, in MiB; undefined if not measured. */
    agentMib: number | undefined;
  };
  const { node, agentMib }: Props = $props();

  const cpuShare = $derived(node.cpus === 0 ? 0 : node.cpu_percent / node.cpus / 100);
  const memoryShare = (mib: number) => (node.memory_mib === 0 ? 0 : mib / node.memory_mib);
</script>

<Properties>
  <dt>CPU</dt>
  <dd>
    <Meter
      share={cpuShare}
      text="{percent(100 * cpuShare)} of {pluralize(node.cpus, 'core')}"
      label="CPU"
    />
  </dd>
  <dt>Memory</dt>
  <dd>
    <Meter
      share={memoryShare(node.used_mib)}
      part={agentMib === undefined ? undefined : memoryShare(agentMib)}
      text="{memory(node.used_mib)} of {memory(node.memory_mib)}"
      label="Memory"
    />
    {#if agentMib !== undefined}<span class="quiet">Agents use {memory(agentMib)}</span>{/if}
  </dd>
  <dt>Messages</dt>
  <dd class="number">{count(node.messages_per_s)} /s</dd>
</Properties>
