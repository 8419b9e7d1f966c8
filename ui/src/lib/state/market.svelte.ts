// Credits and auctions, polled while a page shows them.

import { untrack } from "svelte";

import type {
  Account,
  AccountView,
  AllowanceView,
  AuctionKindView,
  AuctionView,
  CostView,
  Statement,
} from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";
import { formatCredits, describeOfferOutcome } from "$lib/format/market";

import { tryCommand, runCommand, type Result } from "./commands";
import { expiring } from "./expiry";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";
import { pollWhileVisible, repeat } from "./repeat";
import { seal } from "./sealing";

/** Polling interval, short enough to follow bids and a falling price. */
const POLL_MS = 500;
/** Polling interval of the costs, which are sums over at least an hour and change slowly. */
const COSTS_POLL_MS = 5_000;

class Market {
  /** Open auctions first; undefined until loaded. */
  auctions = $state.raw<readonly AuctionView[]>();
  accounts = $state.raw<readonly AccountView[]>([]);
  allowances = $state.raw<readonly AllowanceView[]>([]);
  kinds = $state.raw<readonly AuctionKindView[]>([]);
  /** Selected auction. */
  selected = $state.raw<AuctionView>();
  /** Auction that failed to load, with the error. */
  missing = $state.raw<{ auction: number; why: string }>();
  statement = $state.raw<Statement>();
  /** Payments within the span that `followCosts` polls. */
  costs = $state.raw<readonly CostView[]>([]);
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #isLive = $derived(link().kind === "live");
  #requestInFlight = false;

  /** Starts polling, with the selected auction or account. Returns a function that stops it. */
  start(getSelection: () => { auction: number | null; account: string | null }): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#isLive) return;
        const { auction, account } = getSelection();
        untrack(() => void this.read(auction, account));
        return pollWhileVisible(POLL_MS, () => this.read(auction, account));
      });
    });
  }

  /** Polls the costs of the last `span_s` seconds. Returns a function that stops polling. */
  followCosts(span_s: number): () => void {
    return repeat(
      COSTS_POLL_MS,
      () => tryCommand("ledger.costs", { span_s, stale: true }),
      (costs) => {
        if (costs.ok) this.costs = costs.value;
      },
    );
  }

  /** Opens an auction, and returns its number. */
  async create(terms: Args<"auction.create">): Promise<Result<{ auction: number }>> {
    const result = await tryCommand("auction.create", terms);
    if (result.ok) notify("ok", "Auction started");
    return result;
  }

  /**
   * Makes an offer as the auction's kind requires: an open bid, the acceptance of a falling price,
   * or a sealed bid. An `agent` of this node can make the first two; a sealed bid is always the
   * user's. Returns the error message, or null on success.
   */
  async offer(
    auction: AuctionView,
    amount: number,
    { ownId, agent }: { ownId: string; agent: string | null },
  ): Promise<string | null> {
    const result = await this.#sendOffer(auction, amount, ownId, agent === null ? {} : { agent });
    if (!result.ok) return result.text;
    notify("ok", describeOfferOutcome(result.value.outcome));
    return null;
  }

  close = ({ auction }: AuctionView) => runCommand("Auction closed", "auction.close", { auction });
  cancel = ({ auction }: AuctionView) =>
    runCommand("Auction cancelled", "auction.cancel", { auction });

  /** Returns the credits that the first bid of an account brings, by beginning its allowance. */
  firstPayment(account: Account): number {
    const allowance = this.allowances.find((row) => row.account === account);
    if (allowance?.next_in_ms !== null) return 0;

    const own = this.accounts.find((row) => row.account === account);
    const room = allowance.limit - (own ? own.balance + own.held : 0);
    return Math.max(0, Math.min(allowance.amount, room));
  }

  /** Transfers credits of this node's user, or issues new credits. */
  pay(
    command: "ledger.issue" | "ledger.transfer",
    to: Account,
    amount: number,
    recipientName: string,
  ) {
    const verb = command === "ledger.issue" ? "issued" : "transferred";
    return runCommand(`${formatCredits(amount)} ${verb} to ${recipientName}`, command, {
      to,
      amount,
    });
  }

  async #sendOffer(
    { auction, bidding }: AuctionView,
    amount: number,
    ownId: string,
    bidder: { agent?: string },
  ) {
    if (bidding?.kind === "descending")
      return tryCommand("auction.accept", { auction, max_price: amount, ...bidder });
    if (bidding?.kind === "ascending")
      return tryCommand("auction.bid", { auction, amount, ...bidder });
    const sealedBid = await seal(auction, `owner/${ownId}`, amount);
    return tryCommand("auction.commit", { auction, ...sealedBid });
  }

  /**
   * Loads the lists of auctions and accounts, and the details of the selected auction or account.
   */
  async read(auction: number | null, account: string | null): Promise<void> {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    const stale = true;
    if (this.kinds.length === 0) {
      const kinds = await tryCommand("auction.kinds", {});
      if (kinds.ok) this.kinds = kinds.value;
    }
    const [auctions, accounts, allowances] = await Promise.all([
      tryCommand("auction.list", { stale }),
      tryCommand("ledger.accounts", { stale }),
      tryCommand("allowance.list", { stale }),
    ]);
    if (auction !== null) {
      const details = await tryCommand("auction.get", { auction, stale });
      if (details.ok) this.selected = details.value;
      this.missing = details.ok ? undefined : { auction, why: details.text };
    }
    if (account !== null) {
      const statement = await tryCommand("ledger.statement", { account, stale });
      if (statement.ok) this.statement = statement.value;
    }
    this.#requestInFlight = false;
    if (auctions.ok) this.auctions = auctions.value;
    if (accounts.ok) this.accounts = accounts.value;
    if (allowances.ok) this.allowances = allowances.value;
    this.fault = auctions.ok ? null : auctions.text;
  }
}

export const market = expiring(new Market(), [
  "auctions",
  "accounts",
  "allowances",
  "selected",
  "statement",
  "fault",
]);
