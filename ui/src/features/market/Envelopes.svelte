<!-- @component Sealed bids as envelopes, which open once all are in. -->
<script lang="ts">
  import Mail from "@lucide/svelte/icons/mail";
  import MailOpen from "@lucide/svelte/icons/mail-open";

  import Bars from "$design/Bars.svelte";
  import { accountTitle } from "$lib/format/market";
  import { count, pluralize } from "$lib/format/number";
  import { period } from "$lib/format/time";
  import type { AuctionBidsView } from "$lib/ipc/bindings";
  import { personName } from "$lib/state/people";

  type Props = {
    bidding: Extract<AuctionBidsView, { kind: "sealed" }>;
    /** Clearing price, once the auction is settled. */
    price: number | null;
  };
  const { bidding, price }: Props = $props();

  /** Maximum number of bids drawn. The table lists all. */
  const MAX_DRAWN = 24;

  const revealedBids = $derived(
    bidding.rows
      .flatMap((row) => (row.amount === null ? [] : [{ ...row, amount: row.amount }]))
      .toSorted((a, b) => b.amount - a.amount || a.position - b.position),
  );
  const maxAmount = $derived(Math.max(1, price ?? 0, ...revealedBids.map(({ amount }) => amount)));
  const bars = $derived(
    revealedBids.slice(0, MAX_DRAWN).map(({ bidder, amount, state }) => ({
      label: accountTitle(bidder, personName),
      amount: count(amount),
      share: (100 * amount) / maxAmount,
      mark: price === null ? null : (100 * price) / maxAmount,
      tone: state === "won" ? ("ok" as const) : ("quiet" as const),
    })),
  );
</script>

<figure>
  <ul aria-label="Sealed bids">
    {#each bidding.rows.slice(0, MAX_DRAWN) as row (row.position)}
      <li data-state={row.state}>
        {#if row.amount === null}<Mail />{:else}<MailOpen />{/if}
        <span>{row.amount === null ? "sealed" : count(row.amount)}</span>
        <span class="quiet clip">{accountTitle(row.bidder, personName)}</span>
      </li>
    {/each}
  </ul>
  <figcaption>
    {pluralize(bidding.rows.length, "bid")}, {count(revealedBids.length)} revealed. Bids are revealed
    within {period(bidding.reveal_ms)} after the end.
    {#if bidding.reserve > 0}Lowest price: {count(bidding.reserve)}.{/if}
  </figcaption>
</figure>
{#if bars.length > 0}
  <figure>
    <Bars rows={bars} />
    <figcaption>
      In credits, highest first.{#if price !== null}&ensp;The line marks the price: {count(
          price,
        )}.{/if}
    </figcaption>
  </figure>
{/if}

<style>
  figure {
    display: grid;
    gap: var(--space-2);
    margin: 0;
  }

  ul {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
    margin: 0;
    padding: 0;
    list-style: none;
  }

  li {
    display: grid;
    justify-items: center;
    grid-template-columns: minmax(0, 1fr);
    width: var(--size-label);
    padding: var(--space-3) var(--space-2);
    border: var(--border-thin) solid var(--color-line);
    border-radius: var(--radius-control);
    font-size: var(--text-small);
    font-variant-numeric: tabular-nums;
  }

  span {
    max-width: 100%;
  }

  li[data-state="won"] {
    border-color: var(--color-status-ok);
  }

  li[data-state="forfeited"] {
    border-color: var(--color-status-bad);
  }

  figcaption {
    color: var(--color-text-quiet);
    font-size: var(--text-small);
  }
</style>
