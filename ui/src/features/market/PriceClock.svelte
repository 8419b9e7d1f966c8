<!-- @component Descending auction: current price, next step and buyer. -->
<script lang="ts">
  import { formatAccount } from "$lib/format/market";
  import { count } from "$lib/format/number";
  import { period } from "$lib/format/time";
  import type { AuctionBidsView } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";

  import { HEIGHT, level, WIDTH } from "./plot";
  import Plot from "./Plot.svelte";

  type Props = {
    bidding: Extract<AuctionBidsView, { kind: "descending" }>;
    /** Time since the auction opened, in milliseconds. */
    elapsed: number;
    isOpen: boolean;
  };
  const { bidding, elapsed, isOpen }: Props = $props();

  /** Maximum number of steps drawn. More look like a straight line. */
  const MAX_STEPS = 400;
  /** Length of the time axis as a multiple of the time that the price takes to reach its floor. */
  const AXIS_MARGIN_FACTOR = 1.25;

  /** Length of the time axis: the descent with a margin, and at least the elapsed time. */
  const axisMs = $derived.by(() => {
    const { start, floor, step, interval_ms, duration_ms } = bidding;
    const descentMs = Math.ceil((start - floor) / step) * interval_ms;
    return Math.min(duration_ms, Math.max(AXIS_MARGIN_FACTOR * descentMs, elapsed, interval_ms));
  });
  const x = (ms: number) => (WIDTH * Math.min(ms, axisMs)) / axisMs;
  const y = (credits: number) => level(credits, bidding.start);
  const pricePath = $derived.by(() => {
    const { start, floor, step, interval_ms } = bidding;
    let path = `M0 ${y(start)}`;
    for (
      let stepIndex = 1;
      stepIndex <= MAX_STEPS && stepIndex * interval_ms <= axisMs;
      stepIndex += 1
    ) {
      const price = Math.max(start - step * stepIndex, floor);
      path += `H${x(stepIndex * interval_ms)}V${y(price)}`;
      if (price === floor) break;
    }
    return `${path}H${WIDTH}`;
  });
</script>

<p class="price">
  <strong data-price={bidding.price}>{count(bidding.price)}</strong>
  <span class="quiet">
    {#if bidding.winning_bid}
      sold to {formatAccount(bidding.winning_bid.bidder, personName)}
    {:else if !isOpen}
      at the end
    {:else if bidding.next_step_ms === null}
      lowest price reached
    {:else}
      falls by {count(bidding.step)} in {period(bidding.next_step_ms)}
    {/if}
  </span>
</p>
<figure>
  <Plot
    most={bidding.start}
    marks={[bidding.start, bidding.floor]}
    times={["opened", `after ${period(axisMs)}`]}
  >
    <path class="area" d="{pricePath}V{HEIGHT}H0Z" />
    <path class="falling" d={pricePath} />
    <line class="now" x1={x(elapsed)} x2={x(elapsed)} y1="0" y2={HEIGHT} />
    <path class="dot" d="M{x(elapsed)} {y(bidding.price)}h0.01" />
  </Plot>
  <figcaption>
    From {count(bidding.start)} to {count(bidding.floor)}, by {count(bidding.step)} every {period(
      bidding.interval_ms,
    )}. The vertical line marks {bidding.winning_bid
      ? "the sale"
      : isOpen
        ? "the current time"
        : "the end"}.
  </figcaption>
</figure>

<style>
  .price {
    display: flex;
    align-items: baseline;
    gap: var(--space-2);
  }

  .price strong {
    font-size: var(--text-code);
    font-variant-numeric: tabular-nums;
  }

  figure {
    display: grid;
    gap: var(--space-2);
    margin: 0;
  }

  .falling {
    stroke: var(--color-status-active);
  }

  .now {
    stroke: var(--color-status-warn);
  }

  figcaption {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }
</style>
