<!-- @component Table of auctions, open auctions first. -->
<script lang="ts">
  import RowName from "$design/RowName.svelte";
  import StatusMark from "$design/StatusMark.svelte";
  import Table from "$design/Table.svelte";
  import { formatAccount, describeAuction, PHASES } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { toTitle } from "$lib/format/text";
  import type { AuctionView } from "$lib/ipc/bindings";

  type Props = {
    auctions: readonly AuctionView[];
    chosen: number | null;
    nodeName: (id: string) => string;
    onchoose: (auction: number) => void;
  };
  const { auctions, chosen, nodeName, onchoose }: Props = $props();
</script>

<div class="scroll">
  <Table label="Auctions">
    <thead>
      <tr>
        <th scope="col" class="slim">No.</th>
        <th scope="col" class="wide">Lot</th>
        <th scope="col" class="spare">Type</th>
        <th scope="col" class="roomy">Seller</th>
        <th scope="col" class="phase">State</th>
        <th scope="col" class="number slim roomy">Bids</th>
        <th scope="col" class="number slim roomy" title="Minimum bid, or current price">Min. bid</th
        >
        <th scope="col" class="wide">Ends or result</th>
      </tr>
    </thead>
    <tbody>
      {#each auctions as auction (auction.auction)}
        <tr aria-selected={auction.auction === chosen} data-phase={auction.phase}>
          <td>{auction.auction}</td>
          <th scope="row">
            <RowName
              name={auction.lot}
              onchoose={() => {
                onchoose(auction.auction);
              }}
            />
          </th>
          <td class="spare">{toTitle(auction.kind)}</td>
          <td class="roomy">{formatAccount(auction.seller, nodeName)}</td>
          <td><StatusMark {...PHASES[auction.phase]} /></td>
          <td class="number roomy">{count(auction.bids)}</td>
          <td class="number roomy">{auction.min_bid === null ? "–" : count(auction.min_bid)}</td>
          <td title={describeAuction(auction, nodeName)}>{describeAuction(auction, nodeName)}</td>
        </tr>
      {/each}
    </tbody>
  </Table>
</div>

<style>
  .scroll {
    overflow: auto;
    padding: 0 var(--space-4) var(--space-4);
  }

  .slim {
    width: 7%;
  }

  .wide {
    width: 21%;
  }

  .phase {
    width: 13%;
  }

  /* An open inspector leaves room for fewer columns. */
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
      width: 32%;
    }
  }
</style>
