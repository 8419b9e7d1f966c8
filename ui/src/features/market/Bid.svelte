<!-- @component Bid form for each kind of auction. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { type Bidder, formatCredits } from "$lib/format/market";
  import type { AuctionView } from "$lib/ipc/bindings";
  import { workerReason } from "$lib/state/actions";
  import { market } from "$lib/state/market.svelte";
  import { Place } from "$lib/state/place";

  type Props = {
    auction: AuctionView;
    /** Parties that may bid here. */
    bidders: readonly Bidder[];
    /** Id of this node. */
    me: string;
  };
  const { auction, bidders, me }: Props = $props();

  const BID_TEXTS = {
    ascending: {
      action: "Bid",
      label: "Your bid",
      hint: "Your credits are on hold while you lead. You get them back if you are outbid.",
    },
    descending: {
      action: "Buy",
      label: "Maximum price",
      hint: "You pay the current price, if it is not higher.",
    },
    sealed: {
      action: "Send sealed bid",
      label: "Your bid",
      hint: "Hidden from others until bidding ends.",
    },
  } as const;

  /** Name of the agent that bids; empty: the user. */
  let chosenAgent = $state("");
  let text = $state("");
  let fault = $state<string | null>(null);
  let busy = $state(false);

  const texts = $derived(BID_TEXTS[auction.bidding?.kind ?? "ascending"]);
  const amount = $derived(Number(text));
  const isAmountValid = $derived(text.trim() !== "" && Number.isSafeInteger(amount) && amount > 0);
  const bidder = $derived(bidders.find(({ agent }) => agent === chosenAgent) ?? bidders[0]);
  const credits = $derived(bidder ? bidder.credits + market.firstPayment(bidder.account) : 0);
  const balanceText = $derived(
    bidder?.agent
      ? `${bidder.agent} has ${formatCredits(credits)}.`
      : `You have ${formatCredits(credits)}.`,
  );
  const held = $derived(
    market.accounts.find(({ account }) => account === bidder?.account)?.held ?? 0,
  );
  const heldText = $derived(held > 0 ? ` That includes ${formatCredits(held)} on hold.` : "");
  const names = $derived(
    Object.fromEntries(bidders.map(({ agent }) => [agent ?? "", { label: agent ?? "Yourself" }])),
  );
  const minBid = $derived(auction.bidding?.kind === "ascending" ? (auction.min_bid ?? 1) : 1);

  async function offer(): Promise<void> {
    if (busy || !isAmountValid) return;

    const place = new Place(() => text);
    busy = true;
    fault = await market.offer(auction, amount, { ownId: me, agent: bidder?.agent ?? null });
    busy = false;
    if (fault === null && place.hasSameInput()) text = "";
  }
</script>

<form
  onsubmit={(event) => {
    event.preventDefault();
    void offer();
  }}
>
  {#if bidders.some(({ agent }) => agent !== null)}
    <SelectField
      label="Bid as"
      options={names}
      bind:value={() => bidder?.agent ?? "", (agent) => (chosenAgent = agent)}
    />
  {/if}
  <Field label={texts.label} hint="{texts.hint} {balanceText}{heldText}" {fault}>
    {#snippet children({ id, describedby, invalid })}
      <span class="line">
        <input
          {id}
          aria-describedby={describedby}
          aria-invalid={invalid}
          inputmode="numeric"
          autocomplete="off"
          placeholder={auction.min_bid === null ? "" : String(auction.min_bid)}
          bind:value={text}
        />
        <Button
          type="submit"
          look="primary"
          reason={workerReason() ??
            (!isAmountValid
              ? "Enter an amount."
              : amount < minBid
                ? `Minimum bid: ${formatCredits(minBid)}.`
                : amount > credits
                  ? balanceText
                  : null)}
        >
          {texts.action}
        </Button>
      </span>
    {/snippet}
  </Field>
</form>

<style>
  form {
    display: grid;
    gap: var(--space-3);
  }

  .line {
    display: flex;
    flex-wrap: wrap;
    gap: var(--space-2);
  }

  input {
    flex: 1 1 0;
    font-variant-numeric: tabular-nums;
  }
</style>
