"""An agent that takes part in sessions, and decides by the rules in its arguments.

For example: agent.py --for approve --sure 80 --price 12 --want cpu=3 --max 20 --wait 0
"""

import argparse
import os
import time
from typing import Any

import covey

Json = dict[str, Any]


def amounts(text: str) -> dict[str, int]:
    """Parses the demand for each resource, such as cpu=3,memory=8."""
    pairs = (part.split("=") for part in text.split(",") if part)
    return {name.strip(): int(amount) for name, amount in pairs}


parser = argparse.ArgumentParser()
parser.add_argument("--for", dest="stance", default="approve", help="the option it votes for")
parser.add_argument("--sure", type=int, default=100, help="how sure it is, in percent")
parser.add_argument("--price", type=int, default=10, help="what it bids for a task")
parser.add_argument("--max", type=int, default=1, help="how many tasks it takes at a time")
parser.add_argument("--want", type=amounts, default={}, help="how much of each resource it wants")
parser.add_argument("--wait", type=float, default=0, help="seconds that it thinks")
rules = parser.parse_args()

# With one message at a time, two sessions can't both get its last free place.
agent = covey.Agent(concurrency=1)
# Sessions whose task this agent has accepted, and the results of those that have ended.
tasks: set[int] = set()
results: dict[int, Any] = {}


@agent.handle("session.vote")
def vote(params: Json) -> Json:
    """Votes for the configured option if it is offered. Unlike `@agent.vote`, it gives a reason."""
    time.sleep(rules.wait)
    for option in (rules.stance, {"approve": "yes", "reject": "no"}.get(rules.stance)):
        if option in params["body"]["options"]:
            return {"option": option, "reason": "as it was told to"}
    return {"abstain": True, "reason": f"{rules.stance} is no option"}


@agent.handle("session.weigh")
def weigh(params: Json) -> Json:
    """Returns the configured vote and confidence."""
    time.sleep(rules.wait)
    stance = rules.stance if rules.stance in ("approve", "reject") else "neutral"
    return {"vote": stance, "confidence": rules.sure, "reason": "as it was told to"}


@agent.handle("session.offer")
def offer(params: Json) -> Json:
    """Bids, unless the agent is at its limit of tasks."""
    time.sleep(rules.wait)
    if len(tasks) >= rules.max:
        return {"decline": f"it has {len(tasks)} tasks"}
    return {"price": rules.price, "terms": "at once"}


@agent.handle("session.accept")
def accept(params: Json) -> Json:
    """Accepts the awarded task if the agent still has room."""
    time.sleep(rules.wait)
    if len(tasks) >= rules.max:
        return {"accept": False, "reason": f"it has {len(tasks)} tasks"}
    tasks.add(params["session"])
    return {"accept": True}


@agent.handle("session.demand")
def demand(params: Json) -> Json:
    """Returns the demand for the offered resources."""
    time.sleep(rules.wait)
    offered = params["body"]["resources"]
    return {"demands": {name: want for name, want in rules.want.items() if name in offered}}


@agent.handle("session.ended")
def ended(params: Json) -> None:
    if params:
        results[params["session"]] = params["result"]


@agent.method
def given() -> dict[int, Any]:
    """Returns the result of each negotiation or allocation that has ended."""
    return results


@agent.method
def where() -> str:
    """Returns the ID of this agent's computer."""
    return os.environ["COVEY_NODE"]


agent.run()
