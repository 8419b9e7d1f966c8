<!-- @component Calls of each method since the instance started. Empty before the first call. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Table from "$design/Table.svelte";
  import type { MethodProfile } from "$lib/ipc/bindings";
  import { count, formatMicros } from "$lib/format/number";

  type Props = { methods: readonly MethodProfile[] };
  const { methods }: Props = $props();

  const formatLatency = (us: number | null): string => (us === null ? "–" : formatMicros(us));
</script>

{#if methods.length > 0}
  <Section title="Methods" card>
    <Table label="Methods" dense>
      <thead>
        <tr>
          <th scope="col">Method</th>
          <th scope="col" class="number" title="Since the last start">Calls</th>
          <th scope="col" class="number">Failed</th>
          <th scope="col" class="number" title="Half of the answers came within this time"
            >Median</th
          >
          <th scope="col" class="number spare" title="95 % of the answers came within this time"
            >p95</th
          >
        </tr>
      </thead>
      <tbody>
        {#each methods as { method, calls, failed, p50_us, p95_us } (method)}
          <tr>
            <th scope="row" title={method}>{method}</th>
            <td class="number">{count(calls)}</td>
            <td class="number">{count(failed)}</td>
            <td class="number">{formatLatency(p50_us)}</td>
            <td class="number spare">{formatLatency(p95_us)}</td>
          </tr>
        {/each}
      </tbody>
    </Table>
  </Section>
{/if}
