#!/usr/bin/env python3
"""A Covey agent in Python, without any package, that bids in auctions.

It has a budget, and bids for lots that it was told the value of. Try it by hand:

    printf '%s\n' '{"id":1,"method":"value","params":{"lot":"a vase","credits":70}}' \
        '{"id":2,"method":"auction.bid","params":{"auction":{"kind":"dutch","lot":"a vase"},
        "you":{"balance":50}}}' | sed '2{N;s/\n *//}' | python3 agent.py
"""

import argparse
import hashlib
import json
import secrets
import sys

options = argparse.ArgumentParser()
options.add_argument("--budget", type=int, default=100)
budget = options.parse_args().budget

# Value of each lot to this agent. It does not bid on other lots.
values = {}
# Amounts and nonces of the sealed bids. They leave this process only in the reveal phase.
sealed = {}


def value(params):
    """value {"lot": "...", "credits": 70}: sets the value of a lot."""
    values[params["lot"]] = params["credits"]


def worth(auction, you):
    """Returns the highest bid: the minimum of the lot's value, the budget and the balance."""
    return min(values.get(auction["lot"], 0), budget, you["balance"])


def bid(params):
    """auction.bid: returns this agent's offer. Called again whenever the agent is outbid."""
    auction, you = params["auction"], params["you"]
    most = worth(auction, you)
    if most <= 0:
        return {"pass": True}
    kind = auction["kind"]
    if kind == "english":
        min_bid = auction["min_bid"]
        return {"bid": min_bid} if min_bid <= most else {"pass": True}
    if kind == "dutch":
        return {"accept": most}
    if kind in ("first_price", "vickrey"):
        # Under first price, bid less than the value. Under second price, bid the full value.
        amount = max(1, most * 3 // 4) if kind == "first_price" else most
        amount, nonce = sealed.setdefault(auction["auction"], (amount, secrets.token_hex(32)))
        return {"commit": commitment(auction["auction"], you["account"], amount, nonce)}
    return {"pass": True}


def commitment(auction, account, amount, nonce):
    text = f"covey sealed bid 1\n{auction}\n{account}\n{amount}\n{nonce}\n"
    return hashlib.sha256(text.encode()).hexdigest()


def open_bid(params):
    """auction.open: reveals the committed bid."""
    amount, nonce = sealed[params["auction"]["auction"]]
    return {"amount": amount, "nonce": nonce}


METHODS = {"initialize": lambda params: {}, "value": value}
METHODS |= {"auction.bid": bid, "auction.open": open_bid}


def send(message):
    """Writes one message per line. Nothing else may go to standard output."""
    print(json.dumps({"jsonrpc": "2.0", **message}), flush=True)


def main():
    for line in sys.stdin:
        request = json.loads(line)
        ident, method = request.get("id"), request.get("method")
        if ident is None:
            if method == "shutdown":
                return
            continue
        if method not in METHODS:
            send({"id": ident, "error": {"code": -32601, "message": f"there is no method {method}"}})
            continue
        try:
            send({"id": ident, "result": METHODS[method](request.get("params"))})
        except (KeyError, TypeError) as error:
            send({"id": ident, "error": {"code": -32602, "message": f"unfit parameters: {error}"}})


if __name__ == "__main__":
    main()
