<!-- @component One auction: the price over time, the bids, the bid form and the outcome. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Dossier from "$design/Dossier.svelte";
  import Section from "$design/Section.svelte";
  import Verdict from "$design/Verdict.svelte";
  import { describePayment, explainAuction, kindLabel, workOutPrice } from "$lib/format/auction";
  import {
    type Bidder,
    cancelEffect,
    closeEffect,
    formatAccount,
    PHASES,
  } from "$lib/format/market";
  import { count, pluralize } from "$lib/format/number";
  import { slotDate } from "$lib/format/reservation";
  import { commandLineOf } from "$lib/format/shell";
  import { capitalized } from "$lib/format/text";
  import { formatTime, span } from "$lib/format/time";
  import type { AuctionView } from "$lib/ipc/bindings";
  import { now } from "$lib/state/clock.svelte";
  import { market } from "$lib/state/market.svelte";
  import { personName } from "$lib/state/people";
  import { pageHref } from "$lib/state/route.svelte";

  import Amounts from "./Amounts.svelte";
  import Bid from "./Bid.svelte";
  import Bids from "./Bids.svelte";
  import Envelopes from "./Envelopes.svelte";
  import Ladder from "./Ladder.svelte";
  import PriceClock from "./PriceClock.svelte";

  type Props = {
    auction: AuctionView;
    /** Id of this node. */
    me: string;
    /** Parties that may bid at this node. */
    bidders: readonly Bidder[];
  };
  const { auction, me, bidders }: Props = $props();

  const PAYMENT_ORDER = ["payment", "forfeit", "refund"];

  const bidding = $derived(auction.bidding);
  const isOpen = $derived(auction.phase === "open");
  const mayEnd = $derived(isOpen && auction.seller === `owner/${me}`);
  const isChartEmpty = $derived(
    bidding?.kind === "ascending" && bidding.rows.length === 0 && bidding.buy_now === null,
  );
  const seller = $derived(formatAccount(auction.seller, personName));
  const mark = $derived(PHASES[auction.phase]);
  const rows = $derived.by(() => {
    if (bidding?.kind !== "descending") return bidding?.rows ?? [];
    return bidding.winning_bid ? [bidding.winning_bid] : [];
  });
  /** A seller cannot bid, and an agent seals its bids itself. All users bid for a reservation. */
  const eligible = $derived(
    bidders.filter(({ account, agent }) =>
      auction.reservation
        ? agent === null
        : account !== auction.seller && (agent === null || bidding?.kind !== "sealed"),
    ),
  );
  const working = $derived(workOutPrice(auction, personName));
  const payments = $derived(
    (auction.outcome?.payments ?? [])
      .toSorted((a, b) => PAYMENT_ORDER.indexOf(a.reason) - PAYMENT_ORDER.indexOf(b.reason))
      .map((payment) => [describePayment(payment, personName), count(payment.amount)] as const),
  );
  const invited = $derived(
    auction.solicitations.reduce((sum, { solicited }) => sum + solicited, 0),
  );
  const silent = $derived(auction.solicitations.flatMap(({ silent }) => silent));
</script>

<Dossier
  title={auction.reservation ? `${auction.lot}, ${slotDate(auction.reservation)}` : auction.lot}
  lead={auction.reservation
    ? `${capitalized(personName(auction.by))} asked for time that was already reserved.`
    : `${kindLabel(auction.kind)}. Offered by ${seller} at ${formatTime(auction.at, now())}.`}
  parent={{ label: "Auctions", href: pageHref("auctions") }}
>
  {#snippet actions()}
    {#if mayEnd}
      <Confirm
        action="Close auction"
        sentence={closeEffect(auction, personName)}
        line={commandLineOf("auction.close", auction.auction)}
        onconfirm={() => market.close(auction)}
      >
        Close now…
      </Confirm>
      <Confirm
        action="Cancel auction"
        sentence={cancelEffect(auction, personName)}
        keep="Keep auction"
        line={commandLineOf("auction.cancel", auction.auction)}
        onconfirm={() => market.cancel(auction)}
      >
        Cancel…
      </Confirm>
    {/if}
  {/snippet}

  <Verdict
    tone={mark.tone}
    label={auction.remaining_ms === null
      ? mark.label
      : `${mark.label}, ${span(auction.remaining_ms)} left`}
    sentence={explainAuction(auction, personName)}
  />
  {#if isOpen}
    <Section title="Place a bid" card>
      {#if eligible.length > 0}
        <Bid {auction} bidders={eligible} {me} />
      {:else}
        <p class="quiet">You are the seller. Bids come from other computers, and from agents.</p>
      {/if}
    </Section>
  {/if}
  {#if !isChartEmpty}
    <Section title={bidding?.kind === "sealed" ? "Envelopes" : "Price over time"} card>
      <div class="chart">
        {#if bidding?.kind === "ascending"}
          <Ladder {bidding} lasts={auction.elapsed_ms} />
        {:else if bidding?.kind === "descending"}
          <PriceClock {bidding} elapsed={auction.elapsed_ms} {isOpen} />
        {:else if bidding?.kind === "sealed"}
          <Envelopes {bidding} price={auction.outcome?.sale?.price ?? null} />
        {/if}
      </div>
    </Section>
  {/if}
  <Section title="Bids" card><Bids {rows} /></Section>

  {#snippet side()}
    {#if working.length > 0}
      <Section title="How the price came about" card>
        <Amounts label="Price" rows={working} sums />
      </Section>
    {/if}
    {#if payments.length > 0}
      <Section title="Payments" card><Amounts label="Payments" rows={payments} /></Section>
    {/if}
    <Section title="Rules" card>
      <p class="quiet">
        {auction.rule}
        {#if auction.reservation}A late bid extends the auction. The winner's credits are on hold
          until the reservation is over. Covey refunds any time when the computer or model was
          unavailable.{/if}
        {#if auction.qualification.capability}Only agents that offer “{auction.qualification
            .capability}” may bid.{/if}
        {#if invited > 0}
          {pluralize(invited, "agent")} invited to bid, {silent.length > 0
            ? `no answer from ${silent.join(", ")}`
            : "all answered"}.
        {/if}
        {#if mayEnd}If you close early, the bids so far count. If you cancel, nothing is sold.{/if}
        Credits are points in this cluster, not money.
      </p>
    </Section>
  {/snippet}
</Dossier>

<style>
  .chart {
    --size-pane: var(--size-editor);

    display: grid;
    gap: var(--space-3);
  }
</style>
