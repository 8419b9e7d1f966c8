"""The connection of this program to its node, and the call that it is handling.

A running agent uses its standard input and output, any other program uses HTTP, and a test uses
`covey.testing.Cluster`. All three carry the same commands.
"""

from __future__ import annotations

import json
import os
import re
from abc import ABC, abstractmethod
from contextvars import ContextVar
from typing import Any, NamedTuple

from . import _json
from ._errors import Error
from ._threads import in_thread

# Bytes of the parameters of a call, and of its result.
MAX_MESSAGE_SIZE = 1 << 20
_LONG_NUMBER = re.compile(rb"\d{19}")


class Call(NamedTuple):
    """The message that an agent is handling."""

    key: str | None = None
    """Idempotency key, which is the same in each attempt at a task or a repeated call."""
    traceparent: str | None = None
    """W3C trace context. Your own calls continue this trace."""


handled_call: ContextVar[Call] = ContextVar("handled_call", default=Call())


def current_call() -> Call:
    """Returns the message that is being handled. Outside a handler, its fields are `None`."""
    return handled_call.get()


class Connection(ABC):
    """Carries commands to a node. Any thread may use it."""

    # Whether a handler's `sys.exit` may end the process, which in a test it must not.
    owns_process = False

    @abstractmethod
    def request(self, command: str, params: dict[str, Any]) -> Any:
        """Returns the result of a command, or raises `Error`."""

    async def arequest(self, command: str, params: dict[str, Any]) -> Any:
        """Like `request`, for `async` code."""
        return await in_thread(lambda: self.request(command, params))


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
