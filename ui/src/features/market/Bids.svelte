<!-- @component Bids as a table, newest first. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { accountTitle, BID_STATES } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { period } from "$lib/format/time";
  import type { BidRow } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";

  type Props = { rows: readonly BidRow[] };
  const { rows }: Props = $props();
</script>

{#if rows.length === 0}
  <p class="quiet">No bids.</p>
{:else}
  <Table label="Bids">
    <thead>
      <tr>
        <th scope="col" class="wide">Bidder</th>
        <th scope="col" class="number">Credits</th>
        <th scope="col" class="number spare">After</th>
        <th scope="col" class="state">State</th>
      </tr>
    </thead>
    <tbody>
      {#each rows.toSorted((a, b) => b.position - a.position) as row (row.position)}
        <tr data-state={row.state}>
          <th scope="row" title={accountTitle(row.bidder, personName)}>
            {accountTitle(row.bidder, personName)}
          </th>
          <td class="number">{row.amount === null ? "sealed" : count(row.amount)}</td>
          <td class="number spare">{period(row.after_ms)}</td>
          <td class="state"><StatusMark {...BID_STATES[row.state]} /></td>
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}

<style>
  .wide {
    width: 32%;
  }

  thead tr .state,
  tbody tr .state {
    width: 36%;
    padding-left: var(--space-4);
  }
</style>
