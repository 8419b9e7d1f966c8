// Kinds of auctions in plain words, and the explanation of an outcome.

import type { AuctionPayment, AuctionView } from "$lib/ipc/bindings";

import { accountTitle, formatAccount, formatCredits } from "./market";
import { count } from "./number";
import { type PersonName, verbFor } from "./people";
import { toTitle } from "./text";
import { period } from "./time";

const KINDS: Record<string, string> = {
  english: "Rising bids",
  dutch: "Falling price",
  first_price: "Sealed bids",
  vickrey: "Sealed bids, second price",
};
const OPTIONS: Record<string, string> = {
  reserve: "Lowest price",
  floor: "Lowest price",
  increment: "Smallest raise",
  buy_now: "Buy-now price",
  extension: "Extension after a late bid",
  start: "Starting price",
  step: "Price drop",
  interval: "Time between drops",
  reveal: "Time to open the bids",
};

export const kindLabel = (kind: string): string => KINDS[kind] ?? toTitle(kind);
export const optionLabel = (option: string): string => OPTIONS[option] ?? toTitle(option);

/** Returns the best valid bid of any bidder but the winner. */
function runnerUp({ bidding, outcome }: AuctionView) {
  const rows = bidding === null || bidding.kind === "descending" ? [] : bidding.rows;
  return rows
    .filter(({ bidder, state }) => state === "outbid" && bidder !== outcome?.sale?.winner)
    .flatMap(({ bidder, amount }) => (amount === null ? [] : [{ bidder, amount }]))
    .toSorted((a, b) => b.amount - a.amount)[0];
}

/** States in one sentence why the winner won, or the state of an auction without a winner. */
export function explainAuction(auction: AuctionView, personName: PersonName): string {
  const { phase, kind, bidding, bids, leader, outcome, reason } = auction;
  const sale = outcome?.sale;
  if (sale) {
    const winner = accountTitle(sale.winner, personName);
    const pays = verbFor(winner, "pay");
    const price = formatCredits(sale.price);
    if (bidding?.kind === "descending")
      return `${winner} ${verbFor(winner, "were")} the first to accept the price, and ${pays} ${price}.`;
    if (bidding?.kind === "ascending" && bidding.buy_now !== null && sale.bid >= bidding.buy_now) {
      return `${winner} won by offering the buy-now price, and ${pays} ${price}.`;
    }
    const next = runnerUp(auction);
    if (next?.amount === sale.bid)
      return `${winner} won with the earliest of the highest bids, and ${pays} ${price}.`;
    if (kind !== "vickrey") return `${winner} won with the highest bid, and ${pays} ${price}.`;
    const basis = next ? "the second-highest bid" : "the lowest price";
    return `${winner} won with the highest bid, and ${pays} ${basis}: ${price}.`;
  }
  if (phase === "cancelled") return reason ? `Cancelled: ${reason}` : "Cancelled by the seller.";
  if (phase === "unsold")
    return bids === 0 ? "Nobody bid." : "No valid bid reached the lowest price.";
  if (phase === "revealing") return "Bidding is over, and the sealed bids are being opened.";
  if (bidding?.kind === "descending")
    return `The first to accept gets it for ${formatCredits(bidding.price)}.`;
  if (bidding?.kind === "sealed") return "Bids stay secret until the bidding ends.";
  const best = bidding?.rows[0]?.amount ?? null;
  if (leader === null || best === null)
    return `Bidding starts at ${formatCredits(auction.min_bid ?? 1)}.`;

  const name = accountTitle(leader, personName);
  return `${name} ${verbFor(name, "lead")} with ${formatCredits(best)}.`;
}

/** Returns the steps from the bids to the price, each as a label and an amount. */
export function workOutPrice(auction: AuctionView, personName: PersonName): [string, string][] {
  const { bidding, outcome, elapsed_ms } = auction;
  const sale = outcome?.sale;
  if (!sale || bidding === null) return [];
  const price: [string, string] = ["Price", count(sale.price)];
  if (bidding.kind === "descending") {
    const fall = `Fall in ${period(elapsed_ms)}`;
    return [
      ["Starting price", count(bidding.start)],
      [fall, `−${count(bidding.start - sale.price)}`],
      price,
    ];
  }
  const steps: [string, string][] = [
    [`Highest bid, by ${formatAccount(sale.winner, personName)}`, count(sale.bid)],
  ];
  const next = runnerUp(auction);
  if (next)
    steps.push([`Next bid, by ${formatAccount(next.bidder, personName)}`, count(next.amount)]);
  if (bidding.reserve > 0) steps.push(["Lowest price", count(bidding.reserve)]);
  return [...steps, price];
}

export function describePayment(
  { reason, from, to }: AuctionPayment,
  personName: PersonName,
): string {
  const [payer, payee] = [accountTitle(from, personName), formatAccount(to, personName)];
  return {
    payment: `${payer} ${verbFor(payer, "pay")} ${to === "fees" ? "a fee" : payee}`,
    refund: `Returned to ${payee}`,
    forfeit: `${payer} ${verbFor(payer, "lose")} the deposit`,
  }[reason];
}
