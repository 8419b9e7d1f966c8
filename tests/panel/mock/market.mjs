// The market of the made-up cluster: an auction of each way of bidding, and a ledger that adds up.

import { Refused } from "./refused.mjs";

const option = (
  name,
  unit,
  value,
  description,
  [min, max] = [0, 2 ** 53 - 1],
) => ({
  ...{ name, unit, default: value, min, max, description },
});
const RESERVE = option("reserve", "credits", 0, "Minimum price.");
const SEALED = [
  RESERVE,
  option(
    "reveal",
    "ms",
    10_000,
    "Duration of the reveal phase.",
    [100, 86_400_000],
  ),
];
const RULES = {
  english:
    "The highest bidder wins and pays the bid. Each bid must exceed the last one.",
  dutch: "The first bidder to accept wins, and pays the current price.",
  first_price:
    "The highest bidder wins and pays the bid; of equal bids, the earliest wins.",
  vickrey:
    "The highest bidder wins and pays the second-highest bid, or the reserve without one; of equal bids, the earliest wins.",
};
const KINDS = [
  {
    name: "english",
    description:
      "Open ascending bids. The credits of the leading bid are held, and returned when it is outbid.",
    options: [
      RESERVE,
      option("increment", "credits", 1, "Minimum increase over the last bid.", [
        1,
        2 ** 53 - 1,
      ]),
      option("buy_now", "credits", 0, "Price that wins at once; 0: off."),
      option(
        "extension",
        "ms",
        0,
        "Late bids extend the auction by this time, against sniping; 0: off.",
        [0, 3_600_000],
      ),
    ],
    offers: ["bid"],
  },
  {
    name: "dutch",
    description:
      "The price falls step by step. The first bidder to accept wins the lot.",
    options: [
      option("start", "credits", null, "Initial price.", [1, 2 ** 53 - 1]),
      option("floor", "credits", 0, "Lowest price."),
      option("step", "credits", null, "Reduction per step.", [1, 2 ** 53 - 1]),
      option(
        "interval",
        "ms",
        1_000,
        "Time between two steps.",
        [10, 86_400_000],
      ),
    ],
    offers: ["accept"],
  },
  {
    name: "first_price",
    description:
      "Sealed bids stay secret until the reveal phase, and are then shown together. An unrevealed bid costs a tenth of the highest bid.",
    options: SEALED,
    offers: ["commit", "reveal"],
  },
  {
    name: "vickrey",
    description:
      "Sealed bids stay secret until the reveal phase, and are then shown together. An unrevealed bid costs a tenth of the highest bid. The price does not depend on the winning bid, so the best bid is the true value of the lot.",
    options: SEALED,
    offers: ["commit", "reveal"],
  },
].map((kind) => ({ ...kind, rule: RULES[kind.name] }));

const bid = (position, bidder, amount, after_ms, state) => ({
  ...{ position, bidder, amount, after_ms, state },
});

export class Market {
  static COMMANDS = new Set([
    ...["auction.create", "auction.bid", "auction.accept", "auction.commit"],
    ...["auction.close", "auction.cancel", "auction.list", "auction.get"],
    ...["auction.kinds", "ledger.accounts", "ledger.statement"],
    ...["ledger.issue", "ledger.transfer", "ledger.costs"],
  ]);

  constructor(world) {
    this.world = world;
    this.me = `owner/${world.self.id}`;
    this.auctions = [];
    this.postings = [];
    /** What the panel sent, to be searched for what it must not send. */
    this.sent = [];
    const other = world.nodes.find(({ id }) => id !== world.self.id);
    if (other !== undefined) this.fill(`owner/${other.id}`);
  }

  fill(other) {
    this.other = other;
    this.post("issue", this.me, 1_000, "issued");
    this.post("issue", other, 1_000, "issued");
    this.post("issue", "agent/planner-3", 500, "issued");
    const agent = "agent/planner-3";
    this.open("english", "an hour of a GPU", other, 41_000, {
      kind: "ascending",
      ...{ reserve: 40, increment: 5, buy_now: 200, extended: 1 },
      rows: [
        bid(4, agent, 85, 17_400, "leads"),
        bid(3, this.me, 70, 12_100, "outbid"),
        bid(2, agent, 55, 6_200, "outbid"),
        bid(1, this.me, 40, 1_300, "outbid"),
      ],
    });
    this.post(agent, "escrow", 85, { held: 1 }, 1);
    this.open("dutch", "a slot at noon", other, 52_000, {
      kind: "descending",
      ...{ start: 120, floor: 30, step: 5, interval_ms: 2_000 },
      ...{
        duration_ms: 60_000,
        price: 100,
        next_step_ms: 1_400,
        winning_bid: null,
      },
    });
    this.open("vickrey", "a batch job", this.me, 9_000, {
      kind: "sealed",
      ...{ reserve: 10, reveal_ms: 10_000 },
      rows: [
        bid(1, other, null, 2_100, "sealed"),
        bid(2, agent, null, 4_800, "sealed"),
      ],
    });
    const over = this.open("vickrey", "yesterday's batch job", other, null, {
      kind: "sealed",
      ...{ reserve: 10, reveal_ms: 10_000 },
      rows: [
        bid(1, this.me, 90, 2_100, "won"),
        bid(2, agent, 60, 4_800, "outbid"),
        bid(3, "agent/renderer", null, 5_300, "forfeited"),
      ],
    });
    over.phase = "sold";
    over.outcome = {
      sale: { winner: this.me, bid: 90, price: 60 },
      payments: [
        { from: this.me, to: other, amount: 60, reason: "payment" },
        { from: this.me, to: this.me, amount: 30, reason: "refund" },
        { from: agent, to: agent, amount: 60, reason: "refund" },
        {
          ...{ from: "agent/renderer", to: "fees", amount: 10 },
          reason: "forfeit",
        },
      ],
    };
    this.post("issue", "agent/renderer", 10, "issued");
    this.post("agent/renderer", "fees", 10, { forfeited: 2 }, 4);
    this.post(this.me, other, 60, { captured: 3 }, 4);
  }

  open(kind, lot, seller, remaining_ms, bidding) {
    const auction = {
      ...{ auction: this.auctions.length + 1, kind, lot, seller },
      by: seller.split("/")[1] ?? this.world.self.id,
      phase: "open",
      at: 1_764_295_200_000,
      elapsed_ms: 19_000,
      remaining_ms,
      qualification: { capability: null, bidders: [] },
      ...{ solicits: false, solicitations: [], rule: RULES[kind], bidding },
      ...{ outcome: null, reason: null },
    };
    this.auctions.push(auction);
    return auction;
  }

  post(debit, credit, amount, reason, auction = null) {
    this.postings.push({
      task: null,
      posting: this.postings.length + 1,
      at: 1_764_295_200_000 + 1_000 * this.postings.length,
      proposal: 1_200 + this.postings.length,
      by: this.world.self.id,
      ...{ reason, auction, debit, credit, amount },
    });
  }

  view(auction, whole) {
    const { bidding } = auction;
    const rows = bidding.rows ?? [];
    const open = auction.phase === "open";
    const best = rows.find(({ state }) => state === "leads");
    const min_bid =
      bidding.kind === "descending"
        ? bidding.price
        : bidding.kind === "ascending"
          ? (best?.amount ?? bidding.reserve) + (best ? bidding.increment : 0)
          : null;
    return {
      ...auction,
      min_bid: open ? min_bid : null,
      leader: best?.bidder ?? null,
      bids: rows.length + (bidding.winning_bid ? 1 : 0),
      bidding: whole ? bidding : null,
    };
  }

  call(command, args) {
    this.sent.push(JSON.stringify({ command, args }));
    switch (command) {
      case "auction.list":
        return this.auctions.map((one) => this.view(one, false)).toReversed();
      case "auction.get":
        return this.view(this.find(args.auction), true);
      case "auction.kinds":
        return KINDS;
      case "ledger.accounts":
        return this.accounts();
      case "ledger.costs":
        return this.costs();
      case "ledger.statement":
        return this.statement(args.account);
      case "auction.create":
        return this.create(args);
      case "ledger.issue":
        this.post("issue", args.to, args.amount, "issued");
        return { posting: this.postings.length };
      case "ledger.transfer":
        this.pays(this.me, args.amount);
        this.post(this.me, args.to, args.amount, "transferred");
        return { posting: this.postings.length };
      default:
        return this.trade(command, this.find(args.auction), args);
    }
  }

  trade(command, auction, args) {
    const { bidding } = auction;
    const bidder = args.agent ? `agent/${args.agent}` : this.me;
    switch (command) {
      case "auction.bid": {
        const { min_bid } = this.view(auction, true);
        if (args.amount < min_bid)
          this.refuse(
            { auction: { too_low: { min: min_bid } } },
            `The minimum bid is ${min_bid} credits`,
          );
        this.pays(bidder, args.amount);
        for (const row of bidding.rows) row.state = "outbid";
        const position = bidding.rows.length + 1;
        bidding.rows.unshift(
          bid(position, bidder, args.amount, auction.elapsed_ms, "leads"),
        );
        this.post(bidder, "escrow", args.amount, { held: position + 10 }, 1);
        return { outcome: { leads: { closes: 0 } } };
      }
      case "auction.accept":
        bidding.winning_bid = bid(
          ...[1, this.me, bidding.price, auction.elapsed_ms, "won"],
        );
        return this.sell(auction, bidding.price);
      case "auction.commit":
        bidding.rows.push(
          bid(bidding.rows.length + 1, this.me, null, 9_000, "sealed"),
        );
        return {
          outcome: {
            committed: { position: bidding.rows.length, deposit: 10 },
          },
        };
      case "auction.close":
      case "auction.cancel":
        auction.phase = command === "auction.close" ? "revealing" : "cancelled";
        auction.remaining_ms = command === "auction.close" ? 10_000 : null;
        return { phase: auction.phase };
    }
  }

  sell(auction, price) {
    auction.phase = "sold";
    auction.remaining_ms = null;
    const flow = { from: this.me, to: auction.seller, amount: price };
    auction.outcome = {
      sale: { winner: this.me, bid: price, price },
      payments: [{ ...flow, reason: "payment" }],
    };
    this.post(this.me, auction.seller, price, { captured: 20 }, 2);
    return { outcome: { won: { price } } };
  }

  create({ kind, lot, duration_ms, options }) {
    const bidding =
      kind === "english"
        ? {
            kind: "ascending",
            reserve: options.reserve ?? 0,
            increment: options.increment ?? 1,
            ...{ buy_now: null, extended: 0, rows: [] },
          }
        : kind === "dutch"
          ? {
              kind: "descending",
              start: options.start,
              floor: options.floor ?? 1,
              step: options.step,
              interval_ms: options.interval ?? 1_000,
              duration_ms,
              price: options.start,
              ...{ next_step_ms: 900, winning_bid: null },
            }
          : {
              kind: "sealed",
              reserve: options.reserve ?? 0,
              reveal_ms: options.reveal ?? 10_000,
              rows: [],
            };
    const opened = this.open(kind, lot, this.me, duration_ms, bidding);
    opened.elapsed_ms = 0;
    return { auction: opened.auction };
  }

  accounts() {
    const balances = new Map();
    const add = (account, by) =>
      balances.set(account, (balances.get(account) ?? 0) + by);
    for (const { debit, credit, amount } of this.postings) {
      add(debit, -amount);
      add(credit, amount);
    }
    return [...balances].map(([account, balance]) => ({
      ...{ account, balance },
      held: account === "agent/planner-3" ? 85 : 0,
      node: account.startsWith("owner/") ? account.split("/")[1] : null,
    }));
  }

  /** This node's owner pays for tasks, and some auctions were paid. */
  costs() {
    const paid = this.postings.filter(({ reason }) => reason.captured);
    const cost = (account, purpose, paid, received) => ({
      ...{ account, purpose, paid, received },
    });
    if (paid.length === 0) return [];
    const task = { kind: "task" };
    return [
      cost(this.me, task, 120, 0),
      cost(this.other, task, 0, 120),
      ...paid.map(({ debit, amount }) =>
        cost(debit, { kind: "auction" }, amount, 0),
      ),
    ];
  }

  statement(account) {
    let balance = 0;
    const lines = this.postings
      .filter(({ debit, credit }) => debit === account || credit === account)
      .map(({ debit, credit, amount, ...rest }) => {
        const change = debit === account ? -amount : amount;
        balance += change;
        const counterparty = debit === account ? credit : debit;
        return { ...rest, counterparty, change, balance };
      });
    return { account, brought_forward: 0, lines, balance, holds: [] };
  }

  pays(account, amount) {
    const { balance } = this.statement(account);
    if (balance < amount)
      this.refuse(
        { ledger: { insufficient: { account, balance, amount } } },
        `The balance of ${account} is ${balance} credits, and ${amount} are needed`,
      );
  }

  find(number) {
    const found = this.auctions.find(({ auction }) => auction === number);
    if (found === undefined)
      this.refuse(
        { auction: { unknown_auction: { auction: number } } },
        `There is no auction ${number}`,
      );
    return found;
  }

  refuse(reason, why) {
    throw new Refused(
      { code: "market_rejected", reason },
      "No credits were moved.",
      `${why}.`,
      "Choose another amount.",
    );
  }
}
