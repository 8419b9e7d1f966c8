<!-- @component Fencing token and lease of an exclusive agent. Empty for other agents. -->
<script lang="ts">
  import Properties from "$design/Properties.svelte";
  import Section from "$design/Section.svelte";
  import { count } from "$lib/format/number";
  import { formatDateTime, span } from "$lib/format/time";
  import type { AgentLeaseView } from "$lib/ipc/bindings";
  import { readAgentLease } from "$lib/state/commands";
  import { repeat } from "$lib/state/repeat";
  import { nodeHref } from "$lib/state/route.svelte";

  type Props = { name: string; now: number; nodeName: (id: string) => string };
  const { name, now, nodeName }: Props = $props();

  /** About the renewal interval of a lease. */
  const POLL_MS = 1_500;

  /** Latest lease, and the local time at which it was read. */
  let reading = $state.raw<{ lease: AgentLeaseView; at: number }>();

  $effect(() => {
    const agentName = name;
    return repeat(
      POLL_MS,
      () => readAgentLease(agentName),
      (result) => {
        const lease = result.ok ? result.value : null;
        reading = lease === null ? undefined : { lease, at: Date.now() };
      },
    );
  });
</script>

{#if reading}
  {const { lease, at } = $derived(reading)}
  <Section title="Exclusive lease" card>
    <Properties>
      <dt>Computer</dt>
      <dd><a href={nodeHref(lease.node)}>{nodeName(lease.node)}</a></dd>
      <dt>Token</dt>
      <dd class="number">{count(lease.token)}</dd>
      <dt>Lease</dt>
      <dd>
        {span(lease.lease_ms)}{#if lease.remaining_ms !== null}, until
          {formatDateTime(at + lease.remaining_ms)}<br />
          <span class="quiet">in {span(at + lease.remaining_ms - now)} unless renewed</span>{/if}
      </dd>
    </Properties>
  </Section>
{/if}
