// Credits and auctions, polled while a page shows them.

import { untrack } from "svelte";

import type {
  Account,
  AccountView,
  AuctionKindView,
  AuctionView,
  CostView,
  Statement,
} from "$lib/ipc/bindings";
import type { Args } from "$lib/ipc/protocol";
import { formatCredits, describeTaken } from "$lib/format/market";

import { ask, runCommand, type Result } from "./commands";
import { link } from "./link.svelte";
import { notify } from "./notices.svelte";
import { repeat } from "./repeat";
import { seal } from "./sealing";

/** Polling interval, short enough to follow bids and a falling price. */
const POLL_MS = 500;
/** Costs are sums over an hour and more. */
const COSTS_MS = 5_000;

class Market {
  /** Open auctions first; undefined until loaded. */
  auctions = $state.raw<readonly AuctionView[]>();
  accounts = $state.raw<readonly AccountView[]>([]);
  kinds = $state.raw<readonly AuctionKindView[]>([]);
  /** Selected auction. */
  shown = $state.raw<AuctionView>();
  /** Auction that failed to load, with the error. */
  missing = $state.raw<{ auction: number; why: string }>();
  statement = $state.raw<Statement>();
  /** Payments within the time that is followed. */
  costs = $state.raw<readonly CostView[]>([]);
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  readonly #live = $derived(link().kind === "live");
  #asking = false;

  /** Starts polling, with the selected auction or account. Returns a function that stops it. */
  start(watched: () => { auction: number | null; account: string | null }): () => void {
    return $effect.root(() => {
      $effect(() => {
        if (!this.#live) return;
        const { auction, account } = watched();
        untrack(() => void this.read(auction, account));
        const timer = setInterval(() => void this.read(auction, account), POLL_MS);
        return () => {
          clearInterval(timer);
        };
      });
    });
  }

  /** Polls the costs of the last `span_s` seconds. Returns a function that stops polling. */
  followCosts(span_s: number): () => void {
    return repeat(
      COSTS_MS,
      () => ask("ledger.costs", { span_s, stale: true }),
      (costs) => {
        if (costs.ok) this.costs = costs.value;
      },
    );
  }

  /** Opens an auction, and returns its number. */
  async create(terms: Args<"auction.create">): Promise<Result<{ auction: number }>> {
    const result = await ask("auction.create", terms);
    if (result.ok) notify("ok", `Auction ${result.value.auction} started`);
    return result;
  }

  /** Bids, or takes the lot, or seals a bid: as the kind has it. Only the user's bids are sealed; an
   * `agent` of this node may make the others. */
  async offer(
    auction: AuctionView,
    amount: number,
    { me, agent }: { me: string; agent: string | null },
  ): Promise<string | null> {
    const result = await this.#offer(auction, amount, me, agent === null ? {} : { agent });
    if (!result.ok) return result.text;
    notify("ok", describeTaken(result.value.outcome));
    return null;
  }

  close = ({ auction }: AuctionView) =>
    runCommand(`Auction ${auction} closed`, "auction.close", { auction });
  cancel = ({ auction }: AuctionView) =>
    runCommand(`Auction ${auction} cancelled`, "auction.cancel", { auction });

  /** Transfers credits of this node's user, or issues new credits. */
  pay(command: "ledger.issue" | "ledger.transfer", to: Account, amount: number, who: string) {
    const done = command === "ledger.issue" ? "issued" : "transferred";
    return runCommand(`${formatCredits(amount)} ${done} to ${who}`, command, { to, amount });
  }

  async #offer(
    { auction, bidding }: AuctionView,
    amount: number,
    me: string,
    by: { agent?: string },
  ) {
    if (bidding?.kind === "descending")
      return ask("auction.accept", { auction, max_price: amount, ...by });
    if (bidding?.kind === "ascending") return ask("auction.bid", { auction, amount, ...by });
    const sealed = await seal(auction, `owner/${me}`, amount);
    return ask("auction.commit", { auction, ...sealed });
  }

  /** Reads the lists, and one auction or one account. */
  async read(auction: number | null, account: string | null): Promise<void> {
    if (this.#asking) return;
    this.#asking = true;
    const stale = true;
    if (this.kinds.length === 0) {
      const kinds = await ask("auction.kinds", {});
      if (kinds.ok) this.kinds = kinds.value;
    }
    const [auctions, accounts] = await Promise.all([
      ask("auction.list", { stale }),
      ask("ledger.accounts", { stale }),
    ]);
    if (auction !== null) {
      const shown = await ask("auction.get", { auction, stale });
      if (shown.ok) this.shown = shown.value;
      this.missing = shown.ok ? undefined : { auction, why: shown.text };
    }
    if (account !== null) {
      const statement = await ask("ledger.statement", { account, stale });
      if (statement.ok) this.statement = statement.value;
    }
    this.#asking = false;
    if (auctions.ok) this.auctions = auctions.value;
    if (accounts.ok) this.accounts = accounts.value;
    this.fault = auctions.ok ? null : auctions.text;
  }
}

export const market = new Market();
