<!-- @component Rate limits, and the remaining calls of each caller. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Table from "$design/Table.svelte";
  import { describeRefill, formatRemaining, formatScope } from "$lib/format/guard";
  import { count } from "$lib/format/number";
  import type { RateView } from "$lib/ipc/bindings";

  type Props = {
    rates: readonly RateView[];
    /** Reason why a rate limit cannot be reset. */
    reason: string | null;
    onreset: (operation: string, actor: string | null) => void;
  };
  const { rates, reason, onreset }: Props = $props();
</script>

{#if rates.length === 0}
  <p class="quiet">
    No rate limits. Limit the calls of each caller, per computer or in the whole cluster: <code>
      covey setting set rates.rules='agent.call:* 100/s cluster'
    </code>
  </p>
{:else}
  <Table dense>
    <thead>
      <tr>
        <th scope="col" class="wide">Rule</th>
        <th scope="col" class="roomy">Scope</th>
        <th scope="col">Caller</th>
        <th scope="col" class="number">Left</th>
        <th scope="col" class="number roomy" title="Time until the full limit is available again">
          Full in
        </th>
        <th scope="col" class="number roomy">Passed, rejected</th>
        <th scope="col"><span class="unseen">Reset</span></th>
      </tr>
    </thead>
    <tbody>
      {#each rates as rate (`${rate.operation} ${rate.actor ?? "*"}`)}
        <tr data-rate={rate.operation}>
          <th scope="row" title={rate.rule}>{rate.rule}</th>
          <td class="roomy wrap" title={formatScope(rate)}>{formatScope(rate)}</td>
          <td class="wrap">
            {rate.actor ?? (rate.share === "each" ? "No recent caller" : "All callers")}
          </td>
          <td class="number wrap" title={formatRemaining(rate)}>{formatRemaining(rate)}</td>
          <td class="number roomy">{describeRefill(rate)}</td>
          <td class="number roomy">{count(rate.admitted)}, {count(rate.rejected)}</td>
          <td class="number">
            {#if rate.full_ms > 0}
              <Button
                small
                {reason}
                aria-label="Reset the rate limit of {rate.operation}"
                onclick={() => {
                  onreset(rate.operation, rate.actor);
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
    width: 24%;
  }
</style>
