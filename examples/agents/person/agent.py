"""An agent that represents people in sessions: it asks them, and passes their answers on.

With the ID of a computer as its argument, it asks only the user of that computer.
"""

import sys
import time
from typing import Any

import covey

COMPUTER = sys.argv[1] if sys.argv[1:] else None

agent = covey.Agent()


def ask(params: dict[str, Any], **form: Any) -> Any:
    """Asks people until the deadline of the session; a repeated call finds the same question."""
    reply = covey.request(
        "person.ask",
        question=params["subject"] or f"Session {params['session']}",
        timeout_ms=max(int(params["deadline"] - time.time() * 1_000), 1_000),
        key=f"{params['session']}/{params['round']}/{agent.name}"[:64],
        node=COMPUTER,
        **form,
    )
    if reply.get("answer") is None:
        raise TimeoutError("nobody answered in time")
    return reply["answer"]


@agent.handle("session.vote")
def vote(params: dict[str, Any]) -> Any:
    """Asks a person to choose an option."""
    return {"option": ask(params, options=params["body"]["options"])}


@agent.handle("session.weigh")
def weigh(params: dict[str, Any]) -> Any:
    """Asks a person for a vote and a confidence."""
    percent = {"type": "integer", "minimum": 0, "maximum": 100}
    fields = {"vote": percent, "confidence": percent}
    return ask(params, schema={"properties": fields, "required": ["vote"]})


agent.run()
