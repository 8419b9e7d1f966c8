<!-- @component Current measures of a computer. A measure that the computer lacks is omitted. -->
<script lang="ts">
  import Bar from "$design/Bar.svelte";
  import type { NodeView } from "$lib/ipc/bindings";
  import { bytes, count, memory, percent, pluralize } from "$lib/format/number";

  type Props = {
    node: NodeView;
    /** Memory that the programs of the node's agents use, in MiB; undefined if not measured. */
    agentMib: number | undefined;
  };
  const { node, agentMib }: Props = $props();

  /** `share` is in percent. */
  type Measure = { label: string; value: string; note?: string; share?: number };

  function usage(label: string, used?: number, total?: number, more = ""): Measure[] {
    if (used === undefined || !total) return [];
    const note = `of ${memory(total)}${more}`;
    return [{ label, value: memory(used), note, share: (100 * used) / total }];
  }
  const load = (label: string, note: string, share?: number): Measure[] =>
    share === undefined ? [] : [{ label, value: percent(share), note, share }];
  const heat = (label: string, celsius?: number): Measure[] =>
    celsius === undefined ? [] : [{ label, value: `${count(celsius)} °C` }];

  const measures = $derived<Measure[]>([
    ...load(
      "CPU",
      `of ${pluralize(node.cpus, "core")}`,
      node.cpus === 0 ? undefined : node.cpu_percent / node.cpus,
    ),
    ...usage(
      "Memory",
      node.used_mib,
      node.memory_mib,
      agentMib === undefined ? "" : `; agents use ${memory(agentMib)}`,
    ),
    ...usage("Disk", node.disk_used_mib, node.disk_mib),
    ...(node.gpus ?? []).flatMap((gpu) => [
      ...load("GPU", gpu.name, gpu.percent),
      ...usage("GPU memory", gpu.used_mib, gpu.memory_mib),
      ...heat("GPU temperature", gpu.temperature_c),
    ]),
    ...heat("Temperature", node.temperature_c),
    ...(node.network_bytes_per_s === undefined
      ? []
      : [{ label: "Network", value: `${bytes(node.network_bytes_per_s)}/s` }]),
  ]);
</script>

<ul aria-label="Measures">
  {#each measures as { label, value, note, share }, index (index)}
    <li>
      <p class="quiet">{label}</p>
      <p class="value number">{value}</p>
      {#if share !== undefined}<Bar share={Math.min(100, share)} />{/if}
      {#if note}<p class="quiet note">{note}</p>{/if}
    </li>
  {/each}
</ul>

<style>
  ul {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(var(--size-label), 1fr));
    gap: var(--space-4) var(--space-6);
    padding: var(--space-3) var(--space-4);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-card);
    background: var(--color-surface);
  }

  li {
    display: grid;
    align-content: start;
    gap: var(--space-1);
  }

  li :global(svg) {
    height: var(--size-meter);
  }

  .value {
    font-size: var(--text-vital);
    font-weight: var(--weight-strong);
    line-height: var(--line-lead);
  }

  .note {
    font-size: var(--text-small);
  }
</style>
