<!-- @component Payments at the end of an auction. -->
<script lang="ts">
  import Table from "$design/Table.svelte";
  import { formatAccount, CAUSES } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import type { AuctionPayment } from "$lib/ipc/bindings";

  type Props = { flows: readonly AuctionPayment[]; nodeName: (id: string) => string };
  const { flows, nodeName }: Props = $props();

  const ORDER = { payment: 0, forfeit: 1, refund: 2 } as const satisfies Record<
    AuctionPayment["reason"],
    number
  >;
  const sorted = $derived(flows.toSorted((a, b) => ORDER[a.reason] - ORDER[b.reason]));
</script>

{#if flows.length > 0}
  <Table dense label="Payments">
    <thead>
      <tr>
        <th scope="col" class="wide">Reason</th>
        <th scope="col">From</th>
        <th scope="col">To</th>
        <th scope="col" class="number">Credits</th>
      </tr>
    </thead>
    <tbody>
      {#each sorted as flow, index (index)}
        <tr>
          <td title={CAUSES[flow.reason]}>{CAUSES[flow.reason]}</td>
          <td>{formatAccount(flow.from, nodeName)}</td>
          <td>{formatAccount(flow.to, nodeName)}</td>
          <td class="number">{count(flow.amount)}</td>
        </tr>
      {/each}
    </tbody>
  </Table>
{/if}

<style>
  .wide {
    width: 38%;
  }
</style>
