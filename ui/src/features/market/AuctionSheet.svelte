<!-- @component One auction: rule, bids, the bid form and the outcome. -->
<script lang="ts">
  import Confirm from "$design/Confirm.svelte";
  import Section from "$design/Section.svelte";
  import {
    formatAccount,
    anyCanBid,
    type Bidder,
    cancelEffect,
    closeEffect,
    describeOutcome,
  } from "$lib/format/market";
  import { pluralize } from "$lib/format/number";
  import { commandLineOf } from "$lib/format/shell";
  import { span } from "$lib/format/time";
  import { toTitle } from "$lib/format/text";
  import type { AccountView, AuctionView } from "$lib/ipc/bindings";

  import Bid from "./Bid.svelte";
  import Envelopes from "./Envelopes.svelte";
  import Flows from "./Flows.svelte";
  import Ladder from "./Ladder.svelte";
  import NoBidders from "./NoBidders.svelte";
  import PriceClock from "./PriceClock.svelte";

  type Props = {
    auction: AuctionView;
    /** Id of this node. */
    me: string;
    nodeName: (id: string) => string;
    accounts: readonly AccountView[];
    /** Parties that may bid at this node. */
    bidders: readonly Bidder[];
    /** Reason why bidding is disabled. */
    reason: string | null;
    /** Places a bid. Returns the error message, or null. */
    onoffer: (amount: number, agent: string | null) => Promise<string | null>;
    onclose: () => unknown;
    oncancel: () => unknown;
  };
  const { auction, me, nodeName, accounts, bidders, reason, onoffer, onclose, oncancel }: Props =
    $props();

  const bidding = $derived(auction.bidding);
  const open = $derived(auction.phase === "open");
  const isSeller = $derived(auction.seller === `owner/${me}`);
  const invitedCount = $derived(
    auction.solicitations.reduce((sum, { solicited }) => sum + solicited, 0),
  );
  const silent = $derived(auction.solicitations.flatMap(({ silent }) => silent));
</script>

<div class="sheet">
  <p class="rule">
    <strong>{toTitle(auction.kind)}.</strong>
    {auction.rule} Seller: {formatAccount(auction.seller, nodeName)}.
    {#if auction.remaining_ms !== null}
      <span class="left">{span(auction.remaining_ms)} left.</span>
    {/if}
  </p>

  {#if bidding?.kind === "ascending"}
    <Ladder {bidding} lasts={auction.elapsed_ms} {nodeName} />
  {:else if bidding?.kind === "descending"}
    <PriceClock {bidding} elapsed={auction.elapsed_ms} {nodeName} />
  {:else if bidding?.kind === "sealed"}
    <Envelopes {bidding} price={auction.outcome?.sale?.price ?? null} {nodeName} />
  {/if}

  {#if auction.outcome}
    <Section title="Outcome">
      <p class="result">{describeOutcome(auction, nodeName)}</p>
      <Flows flows={auction.outcome.payments} {nodeName} />
    </Section>
  {/if}

  {#if invitedCount > 0}
    <p class="quiet small">
      {pluralize(invitedCount, "agent")} invited to bid, {silent.length > 0
        ? `no response from ${silent.join(", ")}`
        : "all responded"}.
    </p>
  {/if}

  {#if open && !isSeller}
    <Bid
      {auction}
      bidders={bidding?.kind === "sealed" ? bidders.slice(0, 1) : bidders}
      {reason}
      {onoffer}
    />
  {:else if open && isSeller}
    {#if !anyCanBid(auction.seller, accounts)}<NoBidders />{/if}
    <div class="actions">
      <Confirm
        action="Close auction {auction.auction}"
        sentence={closeEffect(auction, nodeName)}
        line={commandLineOf("auction.close", auction.auction)}
        onconfirm={onclose}>Close now…</Confirm
      >
      <Confirm
        action="Cancel auction {auction.auction}"
        sentence={cancelEffect(auction, nodeName)}
        keep="Keep auction"
        line={commandLineOf("auction.cancel", auction.auction)}
        onconfirm={oncancel}>Cancel…</Confirm
      >
    </div>
  {/if}
</div>

<style>
  .sheet {
    display: grid;
    gap: var(--space-4);
    padding-top: var(--space-3);
  }

  .rule {
    max-width: var(--size-measure);
  }

  .result {
    padding-bottom: var(--space-2);
    font-weight: var(--weight-medium);
  }

  .left {
    font-variant-numeric: tabular-nums;
  }

  .small {
    font-size: var(--text-small);
  }

  .actions {
    display: flex;
    gap: var(--space-2);
  }
</style>
