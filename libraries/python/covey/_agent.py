"""The declaration of an agent, and its life from `initialize` to `shutdown`."""

from __future__ import annotations

import atexit
import os
import sys
from collections.abc import Awaitable
from typing import Any, Callable, TypeVar, Union

from . import _connection, _decisions
from ._decisions import Auction, Ballot
from ._dispatch import Dispatcher
from ._handler import Handler, Method, Subscription
from ._pipe import Pipe
from ._state import Save, State

T = TypeVar("T")
Function = TypeVar("Function", bound=Callable[..., Any])
Receiver = TypeVar("Receiver", bound=Callable[[Any], Any])
Work = TypeVar("Work", bound=Callable[[], Any])
Voter = TypeVar("Voter", bound=Callable[[Ballot], Union[str, None, Awaitable[Union[str, None]]]])
Bidder = TypeVar("Bidder", bound=Callable[[Auction], Union[int, None, Awaitable[Union[int, None]]]])

# While `covey.testing` loads a file, this takes the place of `Agent.run`.
run_in_test: Callable[[Agent], None] | None = None


class Agent:
    """A program that answers calls. Declare its handlers with the decorators, and then `run` it.

    Each handler can be plain or `async`. Up to `concurrency` calls run at once: plain ones on
    threads, and `async` ones on one event loop. The decorators return your function unchanged.
    """

    name: str
    """The name under which Covey runs this program."""

    def __init__(self, *, concurrency: int = 64) -> None:
        if not 1 <= concurrency <= 1_024:
            raise ValueError("concurrency must be between 1 and 1,024")

        self.name = os.environ.get("COVEY_AGENT", "")
        self._concurrency = concurrency
        # Handlers are made in `run`, when all the types in their hints are defined.
        self._handlers: dict[str, Callable[[], Handler]] = {}
        self._topics: dict[str, Callable[[], Handler]] = {}
        self._background: list[Callable[[], Any]] = []
        self._state: State[Any] | None = None
        self._is_running = False
        atexit.register(_remind_of_run)

    def method(self, function: Function) -> Function:
        """Lets others call the function by its name. Its type hints check the arguments."""
        self._add(self._handlers, function.__name__, lambda: Method(function.__name__, function))
        return function

    def subscribe(self, topic: str) -> Callable[[Receiver], Receiver]:
        """Gives the function each message on a topic, one after the other."""

        def decorate(function: Receiver) -> Receiver:
            self._add(self._topics, topic, lambda: Subscription(function))
            return function

        _check_name(topic, '@agent.subscribe("TOPIC")')
        return decorate

    def vote(self, function: Voter) -> Voter:
        """Asks the function in votes. It returns one of the options, or `None` to abstain."""
        handler = Handler(function, _decisions.read_ballot, _decisions.cast_vote)
        self._add(self._handlers, "session.vote", lambda: handler)
        return function

    def bid(self, function: Bidder) -> Bidder:
        """Asks the function in auctions. It has two seconds to return an amount, or `None` to pass.

        The amount is capped at the agent's balance. Sealed bids are committed and revealed for you.
        """
        bids = _decisions.Bids()
        handler = Handler(function, _decisions.read_auction, bids.place)
        self._add(self._handlers, "auction.bid", lambda: handler)
        self.handle("auction.open")(bids.reveal)
        return function

    def handle(self, method: str) -> Callable[[Receiver], Receiver]:
        """Gives the function the unchecked parameters of any message, such as "session.review"."""

        def decorate(function: Receiver) -> Receiver:
            self._add(self._handlers, method, lambda: Handler(function))
            return function

        _check_name(method, '@agent.handle("METHOD")')
        return decorate

    def background(self, function: Work) -> Work:
        """Runs the function once the agent has started. If it raises, the agent exits with 1."""
        self._check_not_running()
        self._background.append(function)
        return function

    def state(self, kind: type[T]) -> State[T]:
        """Declares the agent's memory: a dataclass whose fields all have defaults.

        The agent needs `--keep-state`. Covey saves the changes of a `with` block before it passes
        on anything that the agent sends afterwards. A block that raises changes nothing.
        """
        self._check_not_running()
        if self._state:
            raise ValueError("an agent has one state: put all fields into one dataclass")

        state = self._state = State(kind)
        return state

    def run(self) -> None:
        """Serves calls until Covey stops the agent, and the running handlers have finished."""
        if run_in_test:
            return run_in_test(self)
        # Child processes must not take themselves for the agent.
        if not os.environ.pop("COVEY_MESSAGES", None):
            script = os.path.basename(sys.argv[0])
            command = f"covey start {self.name or 'NAME'} --messages -- python3 {script}"
            sys.exit(f"Error: this program is an agent. Start it with: {command}")

        pipe = Pipe()
        write = pipe.output.write
        dispatcher = self._dispatcher(pipe.output.record)
        _connection.replace(pipe)
        atexit.register(pipe.flush)

        for message in pipe.messages():
            if message["method"] == "initialize":
                self._check_start(message["params"])
                dispatcher.announce(message, write)
                if not message["params"]["keeps_state"]:
                    dispatcher.begin(self._background)
            elif message["method"] == "covey/ready":
                dispatcher.begin(self._background)
            else:
                dispatcher.dispatch(message, write)

        dispatcher.close()
        pipe.flush()

    def _check_start(self, params: dict[str, Any]) -> None:
        if self._state and not params["keeps_state"]:
            sys.exit("Error: this agent has a state. Start it with --keep-state.")
        if self._state and not params.get("incremental"):
            sys.exit(
                "Error: Covey on this computer is too old to save this agent's state. Update it."
            )

    def _dispatcher(self, save: Save) -> Dispatcher:
        self._is_running = True
        if self._state:
            self._state._connect(save)

        handlers = {name: make() for name, make in self._handlers.items()}
        topics = {name: make() for name, make in self._topics.items()}
        return Dispatcher(handlers, topics, self._state, self._concurrency)

    def _add(self, table: dict[str, T], name: str, entry: T) -> None:
        self._check_not_running()
        if name in table:
            raise ValueError(f"{name} has a handler already")
        if table is self._handlers and name in Dispatcher.RESERVED:
            raise ValueError(f"Covey reserves the name {name}")
        table[name] = entry

    def _check_not_running(self) -> None:
        if self._is_running:
            raise RuntimeError("declare everything before agent.run()")


def _remind_of_run() -> None:
    # `run` removes the variable, and `last_value` exists after an uncaught exception.
    if "COVEY_MESSAGES" in os.environ and not hasattr(sys, "last_value"):
        print("Error: this program has ended without calling agent.run().", file=sys.stderr)


def _check_name(name: object, usage: str) -> None:
    """Catches a decorator without its argument, which would register nothing."""
    if not isinstance(name, str):
        raise TypeError(f"write {usage}")
