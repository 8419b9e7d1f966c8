// Labels and tones for credits and auctions.

import type {
  Account,
  AccountView,
  AgentView,
  AuctionOptionView,
  AuctionPhase,
  AuctionView,
  BidState,
  CostPurpose,
  CostView,
  OfferTaken,
  StatementLine,
} from "$lib/ipc/bindings";

import type { Tone } from "./agent";
import { count, pluralize } from "./number";
import { type PersonName, verbFor } from "./people";
import { span } from "./time";
import { capitalized, listOrCount, toTitle } from "./text";

export const PHASES = {
  open: { label: "Open", tone: "active" },
  revealing: { label: "Opening bids", tone: "moving" },
  sold: { label: "Sold", tone: "ok" },
  unsold: { label: "Unsold", tone: "idle" },
  cancelled: { label: "Cancelled", tone: "idle" },
} as const satisfies Record<AuctionPhase, { label: string; tone: Tone }>;

export const BID_STATES = {
  leads: { label: "Leading", tone: "active" },
  outbid: { label: "Outbid", tone: "idle" },
  won: { label: "Won", tone: "ok" },
  sealed: { label: "Sealed", tone: "moving" },
  revealed: { label: "Revealed", tone: "active" },
  below_reserve: { label: "Too low", tone: "warn" },
  forfeited: { label: "Deposit forfeited", tone: "bad" },
  returned: { label: "Returned", tone: "idle" },
} as const satisfies Record<BidState, { label: string; tone: Tone }>;

/** Returns the name of an account's owner. */
export function formatAccount(account: Account, personName: PersonName): string {
  const [prefix, ...rest] = account.split("/");
  if (prefix === "owner") return personName(rest.join("/"));
  if (prefix === "agent") return rest.join("/");
  return { issue: "Issued credits", fees: "Fees", escrow: "Escrow" }[account] ?? account;
}

/** Like `formatAccount`, for a label or the beginning of a sentence. */
export function accountTitle(account: Account, personName: PersonName): string {
  const name = formatAccount(account, personName);
  return account.startsWith("owner/") ? capitalized(name) : name;
}

/** Finds an account by its id, or by the name of a node, its person or an agent. */
export function findAccount(
  text: string,
  nodes: readonly { id: string; name: string; person?: string }[],
  agents: readonly { id: string }[],
): Account | null {
  if (text.includes("/")) return text;
  const matchingNodes = nodes.filter(({ name, person }) => name === text || person === text);
  const isAgent = agents.some(({ id }) => id === text);
  const [node] = matchingNodes;
  if (node !== undefined) return matchingNodes.length === 1 && !isAgent ? `owner/${node.id}` : null;
  return isAgent ? `agent/${text}` : null;
}

export function formatCredits(amount: number): string {
  return pluralize(amount, "credit");
}

/** Returns the credits that an account may bid, including holds, which a higher bid releases. */
export function creditsOf(account: Account, accounts: readonly AccountView[]): number {
  const view = accounts.find((candidate) => candidate.account === account);
  return view === undefined ? 0 : view.balance + view.held;
}

/** Party that may bid at this node. */
export type Bidder = {
  /** Bidding agent; null for the user of the node. */
  agent: string | null;
  account: Account;
  credits: number;
};

/**
 * Returns the user of the node `ownId`, and the user's agents on that node that have credits or
 * are built to bid.
 */
export function biddersOf(
  ownId: string,
  agents: readonly Pick<AgentView, "id" | "node" | "owner" | "runtime">[],
  accounts: readonly AccountView[],
): Bidder[] {
  const bidder = (agent: string | null, account: Account) => ({
    agent,
    account,
    credits: creditsOf(account, accounts),
  });
  const agentBidders = agents
    .filter(({ node, owner }) => node === ownId && owner === ownId)
    .flatMap(({ id, runtime }) => {
      const party = bidder(id, `agent/${id}`);
      return party.credits > 0 || (runtime.kind === "builtin" && runtime.agent === "bidder")
        ? [party]
        : [];
    });
  return [bidder(null, `owner/${ownId}`), ...agentBidders];
}

/** Describes the effect of closing the bidding early. */
export function closeEffect({ bidding }: AuctionView, personName: PersonName): string {
  if (bidding?.kind === "sealed") {
    return `Bidding ends, and ${pluralize(bidding.rows.length, "bid")} will be revealed.`;
  }
  const bestBid = bidding?.kind === "ascending" ? bidding.rows[0] : undefined;
  if (bidding?.kind !== "ascending" || bestBid === undefined)
    return "Nothing is sold: there is no bid.";
  const amount = bestBid.amount ?? 0;
  const winner = accountTitle(bestBid.bidder, personName);
  return amount < bidding.reserve
    ? `Nothing is sold: the best bid of ${count(amount)} is below the lowest price.`
    : `${winner} ${verbFor(winner, "win")} for ${formatCredits(amount)}.`;
}

/** Describes the refunds of a cancellation. */
export function cancelEffect({ bidding }: AuctionView, personName: PersonName): string {
  const bestBid = bidding?.kind === "ascending" ? bidding.rows[0] : undefined;
  if (bestBid !== undefined) {
    const leader = formatAccount(bestBid.bidder, personName);
    return `Nothing is sold. ${formatCredits(bestBid.amount ?? 0)} go back to ${leader}.`;
  }
  const sealedBids = bidding?.kind === "sealed" ? bidding.rows : [];
  if (sealedBids.length === 0) return "Nothing is sold. No credits are held.";
  const names = sealedBids.map(({ bidder }) => formatAccount(bidder, personName));
  return `Nothing is sold. The deposits go back to ${listOrCount(names, "bidder").join("")}.`;
}

/** Formats the ask of a node, which is given in thousandths of a credit per second. */
export function formatAsk(ask: number): string {
  return `${ask / 1_000} ${ask === 1_000 ? "credit" : "credits"} per second`;
}

const PURPOSES = {
  task: "Tasks",
  auction: "Auctions",
  transfer: "Transfers",
} satisfies Record<CostPurpose["kind"], string>;

export function describePurpose(purpose: CostPurpose): string {
  return PURPOSES[purpose.kind];
}

/**
 * Returns the milliseconds until an account is empty, if tasks keep costing as much as in the last
 * `spanMs`. Returns null if tasks cost the account nothing on balance.
 */
export function msUntilEmpty(
  { account, balance }: Pick<AccountView, "account" | "balance">,
  costs: readonly CostView[],
  spanMs: number,
): number | null {
  const netCost = costs
    .filter((cost) => cost.account === account && cost.purpose.kind === "task")
    .reduce((sum, { paid, received }) => sum + paid - received, 0);
  return netCost <= 0 ? null : (spanMs * balance) / netCost;
}

/** Returns the remaining bidding time, or the outcome. */
export function describeAuction(auction: AuctionView, personName: PersonName): string {
  const sale = auction.outcome?.sale;
  if (sale) return `${accountTitle(sale.winner, personName)} for ${count(sale.price)}`;
  if (auction.remaining_ms !== null) {
    const leader = auction.leader === null ? null : formatAccount(auction.leader, personName);
    const leaderText = leader === null ? "" : `, ${leader} ${verbFor(leader, "lead")}`;
    return `${span(auction.remaining_ms)} left${leaderText}`;
  }
  return auction.reason === null || auction.reason === "" ? "Not sold" : auction.reason;
}

export function describeOfferOutcome(outcome: OfferTaken): string {
  if (outcome === "revealed") return "Bid revealed";
  if ("leads" in outcome) return "Your bid leads";
  if ("won" in outcome) return `You won for ${formatCredits(outcome.won.price)}`;
  return `Sealed bid sent. ${formatCredits(outcome.committed.deposit)} held until it is revealed`;
}

const ENTRIES: Record<string, string> = { captured: "Paid", released: "Returned" };

/** Describes the purpose of a statement line; `lotOf` names an auction. */
export function describeEntry(line: StatementLine, lotOf: (auction: number) => string): string {
  const reason =
    typeof line.reason === "string" ? line.reason : (Object.keys(line.reason)[0] ?? "");
  const isIncome = reason === "captured" && line.change > 0;
  const label = isIncome ? "Received" : (ENTRIES[reason] ?? toTitle(reason));
  if (line.task !== null) return `${label} for task ${line.task}`;
  return line.auction === null ? label : `${label} for ${lotOf(line.auction)}`;
}

/** Returns the factor from the unit of a form, credits or seconds, to the unit of an option. */
export const optionScale = ({ unit }: AuctionOptionView): number => (unit === "ms" ? 1_000 : 1);

/** Parses the number typed for an option; null if it is invalid or out of bounds. */
export function optionValue(option: AuctionOptionView, text: string): number | null {
  const value =
    option.unit === "ms" ? Math.round(Number(text) * optionScale(option)) : Number(text);
  const isInteger = text.trim() !== "" && Number.isSafeInteger(value);
  return isInteger && value >= option.min && value <= option.max ? value : null;
}
