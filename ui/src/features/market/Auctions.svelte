<!-- @component Table of auctions, open auctions first. -->
<script lang="ts">
  import RowName from "$design/RowName.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { describeAuction, PHASES } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { slotDate } from "$lib/format/reservation";
  import type { AuctionView } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";

  type Props = {
    auctions: readonly AuctionView[];
    onchoose: (auction: number) => void;
  };
  const { auctions, onchoose }: Props = $props();
</script>

<div class="scroll list-card">
  <Table label="Auctions">
    <thead>
      <tr>
        <th scope="col" class="wide">Auction</th>
        <th scope="col" class="phase">State</th>
        <th scope="col" class="number slim roomy">Bids</th>
        <th scope="col" class="number slim roomy" title="Minimum bid, or current price">
          Min. bid
        </th>
        <th scope="col" class="wide">Ends or result</th>
      </tr>
    </thead>
    <tbody>
      {#each auctions as auction (auction.auction)}
        <tr data-phase={auction.phase}>
          <th scope="row">
            <RowName
              name={auction.reservation
                ? `${auction.lot}, ${slotDate(auction.reservation)}`
                : auction.lot}
              onchoose={() => {
                onchoose(auction.auction);
              }}
            />
          </th>
          <td><StatusMark {...PHASES[auction.phase]} /></td>
          <td class="number roomy">{count(auction.bids)}</td>
          <td class="number roomy">{auction.min_bid === null ? "–" : count(auction.min_bid)}</td>
          <td><span class="result">{describeAuction(auction, personName)}</span></td>
        </tr>
      {/each}
    </tbody>
  </Table>
</div>

<style>
  .scroll {
    overflow: auto;
    padding: 0 var(--space-4);
  }

  .result {
    white-space: normal;
  }

  .slim {
    width: 7%;
  }

  .wide {
    width: 35%;
  }

  .phase {
    width: 13%;
  }

  /* A narrow window leaves room for fewer columns. */
  @container (width < 600px) {
    .phase {
      width: 20%;
    }
  }

  @media (width < 560px) {
    .slim {
      width: 15%;
    }

    .phase {
      width: 24%;
    }

    .wide {
      width: 38%;
    }
  }
</style>
