"""Calls to agents, messages on topics, and any other command."""

from __future__ import annotations

import itertools
import os
import time
from collections import defaultdict
from collections.abc import Iterator
from typing import Any, NamedTuple

from . import _connection
from ._errors import Error, from_api
from ._lock import check_held
from ._threads import forbid_blocking, in_thread

# Errors after which no agent has seen the call, so that another may take it.
NOT_DELIVERED = {"unknown_agent", "not_running", "unreachable", "busy"}
# Seconds for which we look for an agent with a capability, which may be failing over.
SEARCH_TIMEOUT = 10.0
SEARCH_INTERVAL = 0.2

# Short scripts would all call the same agent if each began its rotation at zero.
_turns: defaultdict[str, Iterator[int]] = defaultdict(lambda: itertools.count(os.urandom(1)[0]))


class Target(NamedTuple):
    """The receiver of a call, and its options. See `named` and `capable`."""

    name: str
    is_capability: bool = False
    timeout: float | None = None
    key: str | None = None
    retry: bool = False


def named(
    name: str, *, timeout: float | None = None, key: str | None = None, retry: bool = False
) -> Target:
    """Addresses an agent with options.

    `timeout` defaults to the setting `calls.timeout`. A repeated call with the same idempotency
    `key` gets the first call's answer. With `retry`, Covey repeats a call through restarts and
    failovers until its timeout, under one key, so that it changes the agent's state only once.
    """
    return Target(name, timeout=timeout, key=key, retry=retry)


def capable(capability: str, *, timeout: float | None = None) -> Target:
    """Addresses the agents that were started with `--cap CAPABILITY`. Calls go to them in turn."""
    return Target(capability, is_capability=True, timeout=timeout)


def request(command: str, /, **params: Any) -> Any:
    """Runs any command of the API, such as "task.submit". Returns its result, or raises `Error`."""
    forbid_blocking("await covey.arequest(…)")
    check_held()
    return _connection.current().request(command, params)


async def arequest(command: str, /, **params: Any) -> Any:
    """Like `request`, for `async` code."""
    check_held()
    return await _connection.current().arequest(command, params)


def call(target: str | Target, method: str, /, **params: Any) -> Any:
    """Calls a method of an agent on any computer, and returns its result.

    Raises `RemoteError` if the method fails, and `Error` if there is no answer. A call that may
    have arrived is repeated only if you ask for that: see `named`.
    """
    forbid_blocking("await covey.acall(…)")
    return _send("agent.call", target, method, params)["value"]


async def acall(target: str | Target, method: str, /, **params: Any) -> Any:
    """Like `call`, for `async` code."""
    return (await _asend("agent.call", target, method, params))["value"]


def notify(target: str | Target, method: str, /, **params: Any) -> None:
    """Like `call`, but returns as soon as the message is in the agent's mailbox."""
    forbid_blocking("await covey.anotify(…)")
    _send("agent.notify", target, method, params)


async def anotify(target: str | Target, method: str, /, **params: Any) -> None:
    """Like `notify`, for `async` code."""
    await _asend("agent.notify", target, method, params)


def broadcast(capability: str | Target, method: str, /, **params: Any) -> dict[str, Any]:
    """Calls all agents with a capability at once. Returns each one's result or `Error`, by name."""
    forbid_blocking("await covey.abroadcast(…)")
    target = capable(capability) if isinstance(capability, str) else capability
    arguments = _arguments(target, method, params)
    arguments["capabilities" if target.is_capability else "names"] = [arguments.pop("name")]

    results = {}
    for outcome in request("agent.broadcast", **arguments):
        name = outcome["name"]
        if error := outcome.get("error"):
            results[name] = from_api(error, {"name": name, "method": method})
        else:
            results[name] = outcome["answer"]["value"]
    return results


async def abroadcast(capability: str | Target, method: str, /, **params: Any) -> dict[str, Any]:
    """Like `broadcast`, for `async` code."""
    return await in_thread(lambda: broadcast(capability, method, **params))


def publish(topic: str, body: Any) -> int:
    """Sends `body` to the present subscribers of a topic, and returns how many have got it.

    Raises if a subscriber could not take the message; the others have still got it.
    """
    forbid_blocking("await covey.apublish(…)")
    return _delivered(request("topic.publish", topic=topic, body=body))


async def apublish(topic: str, body: Any) -> int:
    """Like `publish`, for `async` code."""
    return _delivered(await arequest("topic.publish", topic=topic, body=body))


def _delivered(report: dict[str, Any]) -> int:
    for outcome in report.get("failed", []):
        # A subscriber that crashes or loses its computer must not take its publishers along.
        if outcome["error"].get("code") != "interrupted":
            raise from_api(outcome["error"], {"name": outcome["name"], "method": "topic.message"})
    return int(report["delivered"])


def _arguments(target: str | Target, method: str, params: dict[str, Any]) -> dict[str, Any]:
    if isinstance(target, str):
        return {"name": target, "method": method, "params": params}

    arguments = _arguments(target.name, method, params)
    if target.timeout is not None:
        arguments["timeout_ms"] = round(target.timeout * 1_000)
    if target.key is not None:
        arguments["key"] = target.key
    return arguments


def _retries(command: str, target: str | Target) -> dict[str, Any]:
    """Returns the further arguments of a call that Covey is to repeat."""
    if isinstance(target, str) or not target.retry or command != "agent.call":
        return {}

    # The node derives a key from the handled call's, which stays the same if that call is repeated.
    handler = _connection.handling.get()
    has_outer_key = handler and handler.id is not None and handler.call.key is not None
    if target.key is not None or (has_outer_key and _connection.current().names_handler):
        return {"retry": True}
    return {"retry": True, "key": os.urandom(16).hex()}


def _send(command: str, target: str | Target, method: str, params: dict[str, Any]) -> Any:
    arguments = _arguments(target, method, params)
    if isinstance(target, str) or not target.is_capability:
        return request(command, **arguments, **_retries(command, target))

    started = time.monotonic()
    *others, last = _candidates(target)
    for name in others:
        try:
            return request(command, **{**arguments, "name": name})
        except Error as error:
            is_late = time.monotonic() - started >= (target.timeout or SEARCH_TIMEOUT)
            if is_late or error.code not in NOT_DELIVERED:
                raise
    return request(command, **{**arguments, "name": last})


async def _asend(command: str, target: str | Target, method: str, params: dict[str, Any]) -> Any:
    if isinstance(target, str) or not target.is_capability:
        arguments = _arguments(target, method, params)
        return await arequest(command, **arguments, **_retries(command, target))
    return await in_thread(lambda: _send(command, target, method, params))


def _candidates(target: Target) -> list[str]:
    """Returns the running agents with a capability, beginning with the one whose turn it is."""
    terms = [{"term": "capabilities", "all": [target.name]}, {"term": "state", "state": "running"}]
    deadline = time.monotonic() + (SEARCH_TIMEOUT if target.timeout is None else target.timeout)
    while not (found := request("name.search", terms=terms, limit=1_000)["names"]):
        if time.monotonic() >= deadline:
            advice = f"Start one with `--cap {target.name}`."
            raise Error(
                f"No agent with the capability {target.name} runs. {advice}", "unknown_agent"
            )
        time.sleep(SEARCH_INTERVAL)

    names = [entry["id"] for entry in found]
    turn = next(_turns[target.name]) % len(names)
    return names[turn:] + names[:turn]
