<!-- @component Bid form for each kind of auction. -->
<script lang="ts">
  import Button from "$design/Button.svelte";
  import Field from "$design/Field.svelte";
  import SelectField from "$design/SelectField.svelte";
  import { type Bidder, formatCredits } from "$lib/format/market";
  import type { AuctionView } from "$lib/ipc/bindings";

  type Props = {
    auction: AuctionView;
    /** Parties that may bid here; the user of this node is the first. */
    bidders: readonly Bidder[];
    reason: string | null;
    onoffer: (amount: number, agent: string | null) => Promise<string | null>;
  };
  const { auction, bidders, reason, onoffer }: Props = $props();

  const BID_TEXTS = {
    ascending: {
      action: "Bid",
      label: "Your bid",
      hint: "Held while you lead, returned if you are outbid.",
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
  const credits = $derived(bidder?.credits ?? 0);
  const balanceText = $derived(
    bidder?.agent
      ? `${bidder.agent} has ${formatCredits(credits)}.`
      : `You have ${formatCredits(credits)}.${credits === 0 ? " Ask an admin for some." : ""}`,
  );
  const names = $derived(
    Object.fromEntries(bidders.map(({ agent }) => [agent ?? "", { label: agent ?? "Yourself" }])),
  );
  const minBid = $derived(auction.bidding?.kind === "ascending" ? (auction.min_bid ?? 1) : 1);

  async function offer(): Promise<void> {
    if (busy || !isAmountValid) return;
    busy = true;
    fault = await onoffer(amount, bidder?.agent ?? null);
    busy = false;
    if (fault === null) text = "";
  }
</script>

<form
  onsubmit={(event) => {
    event.preventDefault();
    void offer();
  }}
>
  {#if bidders.length > 1}
    <SelectField label="Bid as" options={names} bind:value={chosenAgent} />
  {/if}
  <Field label={texts.label} hint="{texts.hint} {balanceText}" {fault}>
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
          reason={reason ??
            (!isAmountValid
              ? "Enter an amount."
              : amount < minBid
                ? `Minimum bid: ${formatCredits(minBid)}.`
                : amount > credits
                  ? balanceText
                  : null)}>{texts.action}</Button
        >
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
    gap: var(--space-2);
  }

  input {
    width: var(--size-field-small);
    font-variant-numeric: tabular-nums;
  }
</style>
