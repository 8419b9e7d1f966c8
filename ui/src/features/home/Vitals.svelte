<!-- @component Live measurements of a computer. Unmeasured quantities are left out. -->
<script lang="ts">
  import { percent } from "$lib/format/number";
  import type { NodeView } from "$lib/ipc/bindings";

  import { cpuLoad, formatRate, formatUsage } from "./computer";
  import Gauge from "./Gauge.svelte";

  type Props = { node: NodeView };
  const { node }: Props = $props();

  const gpuLoads = $derived(node.gpus?.flatMap(({ percent }) => percent ?? []) ?? []);
  const vram = $derived.by(() => {
    const gpus = (node.gpus ?? []).filter(({ used_mib }) => used_mib !== undefined);
    return {
      used: gpus.reduce((sum, { used_mib = 0 }) => sum + used_mib, 0),
      total: gpus.reduce((sum, { memory_mib = 0 }) => sum + memory_mib, 0),
    };
  });
</script>

{#snippet usage(label: string, used: number | undefined, total = 0)}
  {#if used !== undefined && total > 0}
    <Gauge {label} value={formatUsage(used, total)} share={used / total} />
  {/if}
{/snippet}

{#snippet load(label: string, value: number | null)}
  {#if value !== null}<Gauge {label} value={percent(value)} share={value / 100} />{/if}
{/snippet}

<div class="frame">
  <div class={["vitals", { late: node.state === "suspect" }]}>
    {@render load("CPU", cpuLoad(node))}
    {@render usage("Memory", node.used_mib, node.memory_mib)}
    {@render load("GPU", gpuLoads.length > 0 ? Math.max(...gpuLoads) : null)}
    {@render usage("VRAM", vram.used, vram.total)}
    {@render usage("Disk", node.disk_used_mib, node.disk_mib)}
    {#if node.network_bytes_per_s !== undefined}
      <Gauge label="Network" value={formatRate(node.network_bytes_per_s)} />
    {/if}
  </div>
</div>

<style>
  .frame {
    container-type: inline-size;
  }

  .vitals {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: var(--space-2) var(--space-3);
    font-size: var(--text-small);
    line-height: var(--line-tight);
  }

  @container (width > 440px) {
    .vitals {
      column-gap: var(--space-5);
    }
  }

  @container (width > 600px) {
    .vitals {
      grid-template-columns: repeat(4, minmax(0, 1fr));
    }
  }

  .late {
    filter: grayscale(1);
  }
</style>
