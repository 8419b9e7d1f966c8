<!-- @component Bids as a table, beside each chart. -->
<script lang="ts">
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { formatAccount, BID_STATES } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { period } from "$lib/format/time";
  import type { BidRow } from "$lib/ipc/bindings";

  type Props = { rows: readonly BidRow[]; nodeName: (id: string) => string };
  const { rows, nodeName }: Props = $props();
</script>

{#if rows.length === 0}
  <p class="quiet">No bids yet.</p>
{:else}
  <Table dense label="Bids">
    <thead>
      <tr>
        <th scope="col" class="slim">No.</th>
        <th scope="col" class="wide">Bidder</th>
        <th scope="col" class="number">Credits</th>
        <th scope="col" class="number">After</th>
        <th scope="col" class="state">State</th>
      </tr>
    </thead>
    <tbody>
      {#each rows as row (row.position)}
        <tr data-state={row.state}>
          <td>{row.position}</td>
          <th scope="row" title={formatAccount(row.bidder, nodeName)}
            >{formatAccount(row.bidder, nodeName)}</th
          >
          <td class="number">{row.amount === null ? "sealed" : count(row.amount)}</td>
          <td class="number">{period(row.after_ms)}</td>
          <td><StatusMark {...BID_STATES[row.state]} /></td>
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}

<style>
  p {
    font-size: var(--text-small);
  }

  .slim {
    width: 9%;
  }

  .wide {
    width: 24%;
  }

  .state {
    width: 33%;
  }
</style>
