<!-- @component Circuit breaker and bulkhead of each recently called agent. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { breakerStatus, describeBreaker, formatUsage } from "$lib/format/guard";
  import { count } from "$lib/format/number";
  import type { GateView } from "$lib/ipc/bindings";

  type Props = {
    gates: readonly GateView[];
    /** Bulkhead limit: the maximum number of concurrent calls to one agent. */
    atOnce: number;
    nodeName: (id: string) => string;
    /** Reason why a breaker cannot be reset. */
    reason: string | null;
    onreset: (name: string) => void;
  };
  const { gates, atOnce, nodeName, reason, onreset }: Props = $props();
</script>

{#if gates.length === 0}
  <p class="quiet">
    No recent calls from this computer. Breakers stop calls to failing agents, and limit how many
    run at a time: <code>covey setting ls breakers</code>
  </p>
{:else}
  <Table dense>
    <thead>
      <tr>
        <th scope="col">Agent</th>
        <th scope="col">Breaker</th>
        <th scope="col" class="wide roomy">Reason</th>
        <th scope="col" class="number roomy" title="Recent calls that succeeded and failed">
          OK, failed
        </th>
        <th scope="col" class="number use roomy" title="Calls in progress from this computer">
          Active
        </th>
        <th scope="col" class="number" title="Calls stopped by the breaker or the limit">
          Rejected
        </th>
        <th scope="col"><span class="unseen">Reset</span></th>
      </tr>
    </thead>
    <tbody>
      {#each gates as gate (gate.name)}
        <tr data-breaker={gate.breaker.phase}>
          <th scope="row" title={gate.name}>{gate.name}</th>
          <td><StatusMark {...breakerStatus(gate.breaker)} /></td>
          <td class="roomy" title={describeBreaker(gate.breaker, nodeName)}>
            {describeBreaker(gate.breaker, nodeName)}
          </td>
          <td class="number roomy">{count(gate.succeeded)}, {count(gate.failed)}</td>
          <td class="number roomy">{formatUsage(gate, atOnce)}</td>
          <td class="number">{count(gate.rejected_by_breaker + gate.rejected_by_bulkhead)}</td>
          <td class="number">
            {#if gate.breaker.phase !== "closed"}
              <Button
                small
                {reason}
                aria-label="Reset the breaker of {gate.name}"
                onclick={() => {
                  onreset(gate.name);
                }}
              >
                Reset
              </Button>
            {/if}
          </td>
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}

<style>
  p {
    font-size: var(--text-small);
    overflow-wrap: anywhere;
  }

  .wide {
    width: 30%;
  }

  .use {
    width: 18%;
  }
</style>
