"""Write agents that cooperate across the computers of a Covey cluster.

    import covey

    agent = covey.Agent()

    @agent.method
    def greet(name: str) -> str:
        return f"Hello, {name}!"

    agent.run()

Start it with `covey start greeter --messages -- python3 greeter.py`. Any other agent or script can
then run `covey.call("greeter", "greet", name="Ada")`.

All times are in seconds. Each function that waits has a twin for `async` code, whose name begins
with `a`. The guide is `docs/reference/python.md`.
"""

from ._agent import Agent
from ._calls import (
    Target,
    abroadcast,
    acall,
    anotify,
    apublish,
    arequest,
    broadcast,
    call,
    capable,
    named,
    notify,
    publish,
    request,
)
from ._connection import Call, connect, current_call
from ._decisions import Auction, Ballot
from ._errors import Error, LockLost, LockTimeout, RemoteError
from ._lock import Lease, Lock, lock
from ._state import State
from ._variable import Variable

__all__ = [
    "Agent", "Auction", "Ballot", "Call", "Error", "Lease", "Lock", "LockLost", "LockTimeout",
    "RemoteError", "State", "Target", "Variable", "abroadcast", "acall", "anotify", "apublish",
    "arequest", "broadcast", "call", "capable", "connect", "current_call", "lock", "named",
    "notify", "publish", "request",
]  # fmt: skip
