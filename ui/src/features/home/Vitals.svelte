<!-- @component Live measurements of a computer. Unmeasured quantities are left out. -->
<script lang="ts">
  import { percent } from "$lib/format/number";
  import type { NodeView } from "$lib/ipc/bindings";
  import { readVitals, samplesOf } from "$lib/state/vitals.svelte";

  import { formatRate, formatUsage } from "./computer";
  import Gauge from "./Gauge.svelte";
  import Sparkline from "./Sparkline.svelte";

  type Props = { node: NodeView };
  const { node }: Props = $props();

  /** Lowest top edge of the network's line in bytes a second, so that idle traffic looks idle. */
  const NETWORK_FULL = 100_000;

  const { cpu, gpu, network } = $derived(readVitals(node));
  /** True if the CPU is the only line, which then fills its row. */
  const isSingle = $derived(cpu !== null && gpu === null && network === null);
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

{#snippet traffic()}
  {#if network !== null}
    <Sparkline
      label="Network"
      value={formatRate(network)}
      samples={samplesOf(node.id, "network")}
      full={NETWORK_FULL}
    />
  {/if}
{/snippet}

<div class="frame">
  <div class={["vitals", { late: node.state === "suspect", single: isSingle }]}>
    {#if cpu !== null}
      <Sparkline label="CPU" value={percent(cpu)} samples={samplesOf(node.id, "cpu")} full={100} />
    {/if}
    {#if gpu === null}
      {@render traffic()}
    {:else}
      <Sparkline
        label="GPU"
        value={percent(gpu)}
        samples={samplesOf(node.id, "gpu")}
        full={100}
        tone="moving"
      />
    {/if}
    {@render usage("Memory", node.used_mib, node.memory_mib)}
    {@render usage("VRAM", vram.used, vram.total)}
    {#if gpu !== null && network !== null}<div class="low">{@render traffic()}</div>{/if}
    {@render usage("Disk", node.disk_used_mib, node.disk_mib)}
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

  .single > :global(:first-child) {
    grid-column: 1 / -1;
  }

  .low {
    --local-height: var(--size-meter);
  }

  @container (width > 440px) {
    .vitals {
      --local-height: var(--space-8);

      gap: var(--space-3) var(--space-5);
    }
  }

  @container (width > 600px) {
    .vitals {
      --local-height: var(--space-6);

      grid-template-columns: repeat(4, minmax(0, 1fr));
    }

    .single > :global(:first-child) {
      grid-column: span 2;
    }
  }

  .late {
    filter: grayscale(1);
  }
</style>
