"""Exceptions, and their form in JSON-RPC 2.0 (section 5.1 of its specification)."""

from __future__ import annotations

import os
import traceback
from typing import Any

METHOD_NOT_FOUND = -32601
INVALID_PARAMS = -32602
EXCEPTION = 1

# Characters of a message, and of a traceback. They grow with each agent that passes an error on.
MAX_MESSAGE_LENGTH = 2_000
MAX_TRACEBACK_LENGTH = 16_000


class Error(Exception):
    """A request has failed.

    `code` names the cause, such as "unknown_agent". `details` is the whole error of the API.
    """

    __module__ = "covey"

    def __init__(self, message: str, code: str = "failed", details: Any = None) -> None:
        super().__init__(message)
        self.code = code
        self.details: dict[str, Any] = details or {}


class RemoteError(Error):
    """The agent that you called has answered with an error."""

    __module__ = "covey"

    type: str | None = None
    """Class of the exception in that agent, such as "ValueError"."""
    traceback: str | None = None
    """Its traceback, which Python also prints as the cause of this error."""


class LockLost(Error):
    """A lock has expired or was revoked, so another program may hold it now."""

    __module__ = "covey"


class LockTimeout(Error):
    """Others have held a lock for as long as you were willing to wait."""

    __module__ = "covey"


class RemoteTraceback(Exception):
    """Carries a traceback from another process, as in `concurrent.futures`."""

    __module__ = "covey"


class BadCall(Exception):
    """A mistake of the caller, which Covey doesn't count as a failure of this agent."""

    def __init__(self, code: int, message: str) -> None:
        super().__init__(message)
        self.code = code


def from_api(details: dict[str, Any], params: dict[str, Any]) -> Error:
    """Converts the error with which a node has answered a request with these `params`."""
    code = details.get("code", "failed")
    callee = f"{params['name']}.{params['method']}: " if {"name", "method"} <= params.keys() else ""
    if code != "agent_error":
        sentences = (details.get(part) for part in ("what", "why", "next"))
        return Error(callee + " ".join(filter(None, sentences)), code, details)

    error = RemoteError(callee + details["remote"]["message"], code, details)
    if isinstance(data := details["remote"].get("data"), dict):
        error.type, error.traceback = data.get("type"), data.get("traceback")
    if error.traceback:
        error.__cause__ = RemoteTraceback(f"{callee}\n{error.traceback}")
    return error


def is_rejection(error: Error, reason: str) -> bool:
    """Tells whether a request about a lock or variable was refused for this reason."""
    return error.code == "coordination_rejected" and reason in error.details["reason"]


def to_rpc(error: BaseException) -> dict[str, Any]:
    """Returns the member `error` of the answer to a call that has raised `error`."""
    if isinstance(error, BadCall):
        return {"code": error.code, "message": _printable(str(error)[:MAX_MESSAGE_LENGTH])}

    # The frames of this library say nothing about the fault.
    report = traceback.TracebackException.from_exception(error)
    library = os.path.dirname(__file__)
    report.stack[:] = [
        frame for frame in report.stack if os.path.dirname(frame.filename) != library
    ]
    text = "".join(report.format()).rstrip()
    if len(text) > MAX_TRACEBACK_LENGTH:
        half = MAX_TRACEBACK_LENGTH // 2
        text = f"{text[:half]}\n…\n{text[-half:]}"

    kind = type(error).__name__
    message = f"{kind}: {report}".removesuffix(": ")[:MAX_MESSAGE_LENGTH]
    data = {"type": kind, "traceback": _printable(text)}
    return {"code": EXCEPTION, "message": _printable(message), "data": data}


def _printable(text: str) -> str:
    """Escapes what UTF-8 can't encode, such as the name of a file in another encoding."""
    return text.encode(errors="backslashreplace").decode()
