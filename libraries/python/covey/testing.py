"""A cluster in memory, for unit tests of agents.

    with covey.testing.Cluster() as cluster:
        cluster.stub("prices", price=lambda: 25)
        cluster.start("shop", "shop.py")
        assert covey.call("shop", "sell") == "seat 1 for 25 euros"

Messages pass through JSON and the real dispatcher, so wrong arguments and exceptions look as they
do in a cluster. A state is saved and restored as it is there.
Leases don't expire by themselves, and background work doesn't start.
"""

from __future__ import annotations

import functools
import itertools
import json
import os
import runpy
import sys
import threading
from collections.abc import Iterable
from queue import Empty, SimpleQueue
from types import SimpleNamespace
from typing import Any, Callable, NamedTuple
from unittest import mock

from . import _agent, _connection, _json
from ._agent import Agent
from ._dispatch import Dispatcher
from ._errors import Error, from_api
from ._handler import Method
from ._pipe import Message

__all__ = ["Cluster"]

# As in a real cluster with its default settings.
CALL_TIMEOUT_MS = 30_000
MAX_VALUE_SIZE = 64 << 10


class _Stored:
    """Covey's copy of an agent's state."""

    def __init__(self, state: Any) -> None:
        self.state = state

    def apply(self, patch: bytes, call: int | None) -> None:
        for operation in json.loads(patch):
            if not operation["path"]:
                self.state = operation["value"]
                continue

            parent, key = self._locate(operation["path"])
            if operation["op"] == "remove":
                del parent[key]
            elif operation["op"] == "add" and isinstance(parent, list):
                parent.insert(key, operation["value"])
            else:
                parent[key] = operation["value"]

    def _locate(self, pointer: str) -> tuple[Any, Any]:
        parent: Any = [self.state]
        key: Any = 0
        for part in pointer.split("/")[1:]:
            parent = parent[key]
            name = part.replace("~1", "/").replace("~0", "~")
            key = int(name) if isinstance(parent, list) else name
        return parent, key


class _Instance(NamedTuple):
    agent: Agent
    dispatcher: Dispatcher
    stored: _Stored
    capabilities: frozenset[str]

    def close(self) -> None:
        self.dispatcher.close()
        if self.agent._state:
            self.agent._state._disconnect()


class Cluster(_connection.Connection):
    """Takes the place of Covey inside its `with` block."""

    published: list[tuple[str, Any]]
    """Topic and body of each published message."""
    commands: dict[str, Callable[[dict[str, Any]], Any]]
    """What answers each command. Add those that your agent sends with `covey.request`."""

    def __init__(self) -> None:
        self.published = []
        self.commands = {
            "agent.call": self._call,
            "agent.notify": self._notify,
            "agent.broadcast": self._broadcast,
            "name.search": self._search,
            "topic.publish": self._publish,
            "lease.acquire": self._acquire,
            "lease.renew": self._check_fence,
            "lease.release": self._release,
            "variable.get": self._get,
            "variable.set": self._set,
        }
        self._instances: dict[str, _Instance] = {}
        self._revisions = itertools.count(1)
        # Guards the tokens and variables, and wakes those who wait for a lock.
        self._changed = threading.Condition()
        self._tokens: dict[str, int] = {}
        self._variables: dict[str, Message] = {}

    def __enter__(self) -> Cluster:
        self._previous = _connection.replace(self)
        return self

    def __exit__(self, *exception: object) -> None:
        # A handler that outlived the block would reach the real cluster.
        self.settle()
        for instance in self._instances.values():
            instance.close()
        _connection.replace(self._previous)

    def start(
        self, name: str, path: str | os.PathLike[str], *args: str, capabilities: Iterable[str] = ()
    ) -> SimpleNamespace:
        """Runs an agent's file afresh, with the command-line `args`, and returns its globals.

        If `name` runs already, its state goes to the new instance, as in a move or an update.
        """
        path = os.path.abspath(path)
        run = mock.Mock(side_effect=lambda agent: self.add(name, agent, capabilities=capabilities))
        arguments = mock.patch.multiple(
            sys, argv=[path, *args], path=[os.path.dirname(path), *sys.path]
        )
        environment = mock.patch.dict(os.environ, COVEY_AGENT=name)
        with arguments, environment, mock.patch.object(_agent, "run_in_test", run):
            module = runpy.run_path(path, run_name="__main__")

        if not run.called:
            raise RuntimeError(f"{path} doesn't call agent.run()")
        return SimpleNamespace(**module)

    def add(self, name: str, agent: Agent, *, capabilities: Iterable[str] = ()) -> None:
        """Like `start`, for an agent that you have imported or built."""
        stored = _Stored(None)
        if previous := self._instances.get(name):
            previous.dispatcher.finish_notices()
            previous.close()
            stored.state = _json.plain(previous.stored.state)

        agent.name = name
        dispatcher = agent._dispatcher(stored.apply)
        self._instances[name] = _Instance(agent, dispatcher, stored, frozenset(capabilities))
        if stored.state is not None:
            params = {"state": self.state(name)}
            self._call({"name": name, "method": "covey/restore", "params": params})

    def state(self, name: str) -> Any:
        """Returns the saved state of an agent as JSON values, or `None` before its first change."""
        return _json.plain(self._instances[name].stored.state)

    def stub(
        self, name: str, capabilities: Iterable[str] = (), /, **methods: Callable[..., Any]
    ) -> None:
        """Adds an agent that consists of these functions."""
        agent = Agent()
        for method, function in methods.items():
            agent._handlers[method] = functools.partial(Method, method, function)
        self.add(name, agent, capabilities=capabilities)

    def revoke(self, lock: str) -> None:
        """Takes a lock from its holder, as if that had frozen for longer than the lease."""
        with self._changed:
            del self._tokens[lock]
            self._changed.notify_all()

    def settle(self) -> None:
        """Waits until all notices and messages on topics have been handled."""
        while any(one.dispatcher.finish_notices() for one in self._instances.values()):
            pass

    def request(self, command: str, params: Message) -> Any:
        if command not in self.commands:
            raise Error(f"Add {command} to `commands` of the test's cluster.", "unknown_command")

        _connection.refuse_in_block(command)
        result = self.commands[command](_relay(_connection.encode_request(params)))
        return _relay(_json.encode(result))

    def _dispatcher(self, name: str) -> Dispatcher:
        if name not in self._instances:
            raise _error("unknown_agent", f"There is no agent {name}.")
        return self._instances[name].dispatcher

    def _call(self, params: Message) -> Message:
        answers: SimpleQueue[bytes] = SimpleQueue()
        self._dispatcher(params["name"]).dispatch({**params, "id": 1}, answers.put)
        try:
            answer = json.loads(
                answers.get(timeout=params.get("timeout_ms", CALL_TIMEOUT_MS) / 1_000)
            )
        except Empty:
            raise _error("no_answer", f"{params['name']} didn't answer in time.") from None

        if "error" in answer:
            raise from_api({"code": "agent_error", "remote": answer["error"]}, params)
        return {"value": answer["result"]}

    def _notify(self, params: Message) -> None:
        self._dispatcher(params["name"]).dispatch(_json.plain(params), lambda answer: None)

    def _capable(self, required: list[str]) -> list[str]:
        return [name for name, one in self._instances.items() if one.capabilities >= set(required)]

    def _broadcast(self, params: Message) -> list[Message]:
        outcomes = []
        for name in params.get("names") or self._capable(params["capabilities"]):
            try:
                answer = self.request("agent.call", {**params, "name": name})
                outcomes.append({"name": name, "answer": answer})
            except Error as error:
                outcomes.append({"name": name, "error": error.details})
        return outcomes

    def _search(self, params: Message) -> Message:
        return {"names": [{"id": name} for name in self._capable(params["terms"][0]["all"])]}

    def _publish(self, params: Message) -> Message:
        topic = params["topic"]
        self.published.append((topic, params["body"]))

        names = [name for name, one in self._instances.items() if topic in one.dispatcher.topics]
        for name in names:
            self._notify({"name": name, "method": "topic.message", "params": params})
        return {"delivered": len(names)}

    def _acquire(self, params: Message) -> Message:
        name = params["lock"]["name"]
        with self._changed:
            if not self._changed.wait_for(
                lambda: name not in self._tokens, params["wait_ms"] / 1_000
            ):
                raise _rejection("held")
            self._tokens[name] = next(self._revisions)
            return {"token": self._tokens[name]}

    def _check_fence(self, fence: Message) -> None:
        if self._tokens.get(fence["lock"]["name"]) != fence["token"]:
            raise _rejection("fenced")

    def _release(self, params: Message) -> None:
        with self._changed:
            self._check_fence(params)
            self.revoke(params["lock"]["name"])

    def _get(self, params: Message) -> Message:
        return {"found": self._variables.get(params["variable"])}

    def _set(self, params: Message) -> None:
        name, value = params["variable"], params["value"]
        with self._changed:
            version = self._variables.get(name, {}).get("version", 0)
            if "fence" in params:
                self._check_fence(params["fence"])
            if params.get("expected", version) != version:
                raise _rejection("version_conflict")
            if len(value.encode()) > MAX_VALUE_SIZE:
                raise _rejection("too_large")

            self._variables[name] = {"value": value, "version": next(self._revisions)}


def _relay(text: str | bytes) -> Any:
    """Reads JSON as it leaves a node, which sorts the keys of objects."""
    return json.loads(text, object_hook=lambda members: dict(sorted(members.items())))


def _error(code: str, what: str, **details: Any) -> Error:
    return from_api({"code": code, "what": what, **details}, {})


def _rejection(reason: str) -> Error:
    return _error("coordination_rejected", f"Refused: {reason}.", reason={reason: {}})
