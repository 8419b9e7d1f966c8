<!--
  @component
  Ascending auction: step line of the best bid, with a dot for each bid.
-->
<script lang="ts">
  import { accountTitle } from "$lib/format/market";
  import { count, pluralize } from "$lib/format/number";
  import { period } from "$lib/format/time";
  import type { AuctionBidsView } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";

  import { HEIGHT, level, WIDTH } from "./plot";
  import Plot from "./Plot.svelte";

  type Props = {
    bidding: Extract<AuctionBidsView, { kind: "ascending" }>;
    /** Time since the auction opened, in milliseconds. */
    lasts: number;
  };
  const { bidding, lasts }: Props = $props();

  const ascendingBids = $derived(bidding.rows.toReversed());
  const most = $derived(
    Math.max(
      bidding.reserve,
      bidding.buy_now ?? 0,
      ...ascendingBids.map(({ amount }) => amount ?? 0),
      1,
    ),
  );
  const x = (ms: number) => (WIDTH * ms) / Math.max(lasts, 1);
  const y = (credits: number) => level(credits, most);
  const steps = $derived.by(() => {
    const points: string[] = [];
    for (const { after_ms, amount } of ascendingBids) {
      const stepX = x(Math.min(after_ms, lasts));
      points.push(
        points.length === 0 ? `M${stepX} ${y(amount ?? 0)}` : `H${stepX}V${y(amount ?? 0)}`,
      );
    }
    return points.length === 0 ? "" : `${points.join("")}H${WIDTH}`;
  });
  const best = $derived(bidding.rows[0]);
  const marks = $derived(
    [best?.amount, bidding.reserve, bidding.buy_now].filter(
      (amount): amount is number => typeof amount === "number",
    ),
  );
</script>

<figure>
  <Plot {most} {marks} times={["opened", `after ${period(lasts)}`]}>
    {#if bidding.reserve > 0}
      <line class="reserve" x1="0" x2={WIDTH} y1={y(bidding.reserve)} y2={y(bidding.reserve)} />
    {/if}
    {#if bidding.buy_now !== null}
      <line class="buy" x1="0" x2={WIDTH} y1={y(bidding.buy_now)} y2={y(bidding.buy_now)} />
    {/if}
    {#if steps !== ""}<path
        class="area"
        d="{steps}V{HEIGHT}H{x(ascendingBids[0]?.after_ms ?? 0)}Z"
      />{/if}
    <path class="best" d={steps} />
    {#each ascendingBids as { position, after_ms, amount, bidder } (position)}
      <path class="dot" d="M{x(Math.min(after_ms, lasts))} {y(amount ?? 0)}h0.01">
        <title>{accountTitle(bidder, personName)}: {count(amount ?? 0)}</title>
      </path>
    {/each}
  </Plot>
  <figcaption>
    {#if best}{accountTitle(best.bidder, personName)} bid {count(best.amount ?? 0)}.{/if}
    {#if bidding.reserve > 0}Lowest price (dashed): {count(bidding.reserve)}.{/if}
    {#if bidding.buy_now !== null}Buy now: {count(bidding.buy_now)}.{/if}
    Smallest raise: {count(bidding.increment)}.
    {#if bidding.extended > 0}Extended {pluralize(bidding.extended, "time")} by late bids.{/if}
  </figcaption>
</figure>

<style>
  figure {
    display: grid;
    gap: var(--space-2);
    margin: 0;
  }

  .best {
    stroke: var(--color-status-active);
  }

  .reserve {
    stroke: var(--color-text-quiet);
    stroke-dasharray: 4 4;
  }

  .buy {
    stroke: var(--color-status-ok);
    stroke-dasharray: 1 4;
  }

  figcaption {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }
</style>
