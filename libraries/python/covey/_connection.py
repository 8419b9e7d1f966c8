"""The connection of this program to its node, and the call that it is handling.

A running agent uses its standard input and output, any other program uses HTTP, and a test uses
`covey.testing.Cluster`. All three carry the same commands.
"""

from __future__ import annotations

import json
import os
import re
import threading
from abc import ABC, abstractmethod
from contextvars import ContextVar
from typing import TYPE_CHECKING, Any, NamedTuple

from . import _json
from ._errors import Error
from ._threads import in_thread

if TYPE_CHECKING:
    from ._tree import Tree

# Bytes of the parameters of a call, and of its result.
MAX_MESSAGE_SIZE = 1 << 20
_LONG_NUMBER = re.compile(rb"\d{19}")


class Call(NamedTuple):
    """The message that an agent is handling."""

    key: str | None = None
    """Idempotency key, which is the same in each attempt at a task or a repeated call."""
    traceparent: str | None = None
    """W3C trace context. Your own calls continue this trace."""


class Handling:
    """One run of a handler."""

    __slots__ = ("call", "has_used_state", "id", "message")

    def __init__(self, message: dict[str, Any]) -> None:
        self.message = message
        self.call = Call(message.get("key"), message.get("traceparent"))
        # The node's number for the call or notice, until it is answered. A task or thread that
        # outlives the handler counts as background work.
        self.id: int | None = message.get("id", message.get("notice"))
        self.has_used_state = False

    def end(self) -> None:
        self.id = None
        # An idle thread still refers to this run. Arguments that are now in the state would stay
        # watched as long as it holds them (see `_tree`).
        self.message = {}


handling: ContextVar[Handling | None] = ContextVar("handling", default=None)


class _Block(threading.local):
    """The state that this thread has last used."""

    tree: Tree | None = None


block = _Block()


def refuse_in_block(command: str) -> None:
    """Raises if a request could tell others of a change that may still be undone."""
    tree = block.tree
    is_changing = tree and tree.dirty and tree.owner == threading.get_ident()
    if is_changing and not command.startswith(("lease.", "name.search", "variable.get")):
        raise RuntimeError(f"the change isn't saved yet: send {command} after the state's block")


def current_call() -> Call:
    """Returns the message that is being handled. Outside a handler, its fields are `None`."""
    handler = handling.get()
    return handler.call if handler else Call()


class Connection(ABC):
    """Carries commands to a node. Any thread may use it."""

    # Whether a handler's `sys.exit` may end the process, which in a test it must not.
    owns_process = False
    # Whether the node learns which handler has sent a request.
    names_handler = False

    @abstractmethod
    def request(self, command: str, params: dict[str, Any]) -> Any:
        """Returns the result of a command, or raises `Error`."""

    async def arequest(self, command: str, params: dict[str, Any]) -> Any:
        """Like `request`, for `async` code."""
        return await in_thread(lambda: self.request(command, params))

    def flush(self) -> None:
        """Sends what is still buffered, before the program exits."""


_current: Connection | None = None


def current() -> Connection:
    """Returns the connection in use, which by default leads to this computer's node."""
    if _current is None:
        connect()
    assert _current is not None
    return _current


def replace(connection: Connection | None) -> Connection | None:
    """Puts `connection` to use, and returns the previous one."""
    global _current
    previous, _current = _current, connection
    return previous


def connect(address: str | os.PathLike[str] | None = None, *, token: str | None = None) -> None:
    """Chooses the node that a script talks to: a data folder, or an `http://` URL with its `token`.

    Without this call, a script uses the same node as the `covey` command.
    """
    # Agents don't need HTTP, and start sooner without its modules.
    from ._http import Http

    replace(Http(None if address is None else os.fspath(address), token))


def encode_request(request: dict[str, Any]) -> bytes:
    return check_message(_json.encode(request).encode(), "The request", "message_too_large")


def check_message(data: bytes, what: str, code: str) -> bytes:
    """Returns `data` if a message can carry it unchanged."""
    if len(data) > MAX_MESSAGE_SIZE:
        limit = f"the limit is {MAX_MESSAGE_SIZE:,}. Send it in parts."
        raise Error(f"{what} has {len(data):,} bytes, but {limit}", code)

    if _LONG_NUMBER.search(data):
        json.loads(data, parse_int=_check_integer)
    return data


def _check_integer(digits: str) -> None:
    if not -(2**63) <= int(digits) < 2**64:
        raise ValueError("Covey would round an integer of more than 64 bits: send it as text")
