<!-- @component Announced and called methods of an agent, with their calls since it started. -->
<script lang="ts">
  import Section from "$design/Section.svelte";
  import Table from "$design/Table.svelte";
  import { count, formatMicros } from "$lib/format/number";
  import { followMethods } from "$lib/state/calls.svelte";
  import { agentHref } from "$lib/state/route.svelte";

  type Props = { name: string };
  const { name }: Props = $props();

  const profiles = followMethods(() => name);
  const methods = $derived(profiles.fault === undefined ? (profiles.value ?? []) : []);

  const formatLatency = (us: number | null): string => (us === null ? "–" : formatMicros(us));
</script>

{#if methods.length > 0}
  <Section title="Methods" card>
    <Table label="Methods" dense>
      <thead>
        <tr>
          <th scope="col" class="method">Method</th>
          <th scope="col" class="number" title="Since the last start">Calls</th>
          <th scope="col" class="number">Failed</th>
          <th scope="col" class="number" title="Half of the answers came within this time">
            Median
          </th>
          <th scope="col" class="number spare" title="95 % of the answers came within this time">
            p95
          </th>
        </tr>
      </thead>
      <tbody>
        {#each methods as { method, description, calls, failed, p50_us, p95_us } (method)}
          <tr>
            <th scope="row" class="wrap">
              <a href={agentHref(name, { tab: "try", method })} title="Call {method}">{method}</a>
              {#if description}<p class="quiet">{description.split("\n\n")[0]}</p>{/if}
            </th>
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

<style>
  .method {
    width: 44%;
  }

  a {
    font-weight: var(--weight-strong);
  }
</style>
