"""Votes and bids, as in `docs/reference/sessions.md` and `docs/reference/auctions.md`."""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import Any, NamedTuple

# The cluster has no more open auctions than this.
MAX_SEALED_BIDS = 10_000


class Ballot(NamedTuple):
    """A question that the agent votes on."""

    subject: str
    options: Sequence[str] = ("approve", "reject")


class Auction(NamedTuple):
    """An auction that asks the agent for a bid. Amounts are credits."""

    lot: str
    kind: str = "english"
    """One of "english", "dutch", "first_price" and "vickrey"."""
    min_bid: int = 0
    """The lowest bid that counts, or the present price; 0 if the bids are sealed."""
    balance: int = 0
    """What this agent has in its account."""


def read_ballot(params: Any) -> Ballot:
    return Ballot(params["subject"], params["body"]["options"])


def cast_vote(params: Any, option: str | None) -> dict[str, Any]:
    if option is None:
        return {"abstain": True}

    options = params["body"]["options"]
    if option not in options:
        raise ValueError(f"a vote must be None or one of {options}, not {option!r}")
    return {"option": option}


def read_auction(params: Any) -> Auction:
    auction, balance = params["auction"], params["you"]["balance"]
    return Auction(auction["lot"], auction["kind"], auction.get("min_bid") or 0, balance)


class Bids:
    """Turns an amount into the answer that each kind of auction expects."""

    def __init__(self) -> None:
        # Amount and nonce, by auction. They are no part of the state, which other computers read.
        self._sealed: dict[int, tuple[int, str]] = {}

    def place(self, params: Any, amount: int | None) -> dict[str, Any]:
        if amount is not None and (type(amount) is not int or amount < 0):
            raise ValueError(f"a bid must be None or a whole number of credits, not {amount!r}")

        auction = read_auction(params)
        # A sealed bid that the agent can't pay would cost it a penalty.
        amount = min(amount or 0, auction.balance)
        if amount == 0:
            return {"pass": True}
        if auction.kind == "dutch":
            return {"accept": amount}
        if auction.kind in ("first_price", "vickrey"):
            return {"commit": self._seal(params["auction"]["auction"], params["you"], amount)}
        return {"bid": amount} if amount >= auction.min_bid else {"pass": True}

    def reveal(self, params: Any) -> dict[str, Any]:
        number = params["auction"]["auction"]
        if number not in self._sealed:
            raise LookupError(f"the agent has restarted since it bid in auction {number}")

        amount, nonce = self._sealed[number]
        return {"amount": amount, "nonce": nonce}

    def _seal(self, number: int, bidder: Any, amount: int) -> str:
        # Loading OpenSSL would slow down the start of every agent.
        from hashlib import sha256

        if len(self._sealed) > MAX_SEALED_BIDS:
            self._sealed.pop(min(self._sealed), None)

        # A repeated question must get the same answer.
        amount, nonce = self._sealed.setdefault(number, (amount, os.urandom(32).hex()))
        text = f"covey sealed bid 1\n{number}\n{bidder['account']}\n{amount}\n{nonce}\n"
        return sha256(text.encode()).hexdigest()
