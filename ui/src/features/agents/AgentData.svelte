<!-- @component Newest snapshot of an agent's data folder: its age, and the computers that have it. -->
<script lang="ts">
  import CommandLine from "$design/CommandLine.svelte";
  import Properties from "$design/Properties.svelte";
  import Section from "$design/Section.svelte";
  import { bytes, formatMicros } from "$lib/format/number";
  import { ago } from "$lib/format/time";
  import type { DataView } from "$lib/ipc/bindings";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { name: string; copy: DataView; now: number; nodeName: (id: string) => string };
  const { name, copy, now, nodeName }: Props = $props();
</script>

<Section title="Data" card>
  <Properties>
    <dt>Newest snapshot</dt>
    <dd>
      {ago(copy.taken, now)}{#if copy.pause_us !== null}<br />
        <span class="quiet">The program stood still for {formatMicros(copy.pause_us)}.</span>{/if}
    </dd>
    <dt>Copied to</dt>
    <dd>
      {#each copy.nodes as node (node)}
        <a href={nodeHref(node)}>{nodeName(node)}</a>
      {:else}
        no other computer
      {/each}
    </dd>
    <dt>Size</dt>
    <dd class="number">{bytes(copy.size)}</dd>
  </Properties>
  <CommandLine line="covey data ls {name}" />
</Section>
