"""An agent that bids in auctions: it has a budget, and bids for lots whose value it was told."""

import argparse
from typing import Optional

import covey

parser = argparse.ArgumentParser()
parser.add_argument("--budget", type=int, default=100)
budget: int = parser.parse_args().budget

agent = covey.Agent()
values: dict[str, int] = {}


@agent.method
def value(lot: str, credits: int) -> None:
    """Sets what a lot is worth to this agent."""
    values[lot] = credits


@agent.bid
def bid(auction: covey.Auction) -> Optional[int]:
    most = min(values.get(auction.lot, 0), budget, auction.balance)

    # Covey asks again whenever someone else leads, so the smallest step is enough.
    if auction.kind == "english":
        return auction.min_bid if auction.min_bid <= most else None
    # The winner pays its own bid here, and would gain nothing by bidding the full value.
    if auction.kind == "first_price":
        return most * 3 // 4
    return most


agent.run()
