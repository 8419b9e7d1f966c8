"""The memory of an agent, which Covey carries to its next instance."""

from __future__ import annotations

import dataclasses
import json
import threading
from collections import deque
from typing import Any, Callable, Generic, TypeVar, cast

from . import _json

T = TypeVar("T")

# Seconds after which we take a wait for the state to be a deadlock.
WAIT_TIMEOUT = 10
# Bytes of JSON up to which we can afford to encode the state after each block.
MAX_CHECKED_SIZE = 32_000


@dataclasses.dataclass
class NoState:
    """The state of an agent that declares none."""


class State(Generic[T]):
    """See `Agent.state`. `with state as value:` gives the value to one handler at a time."""

    def __init__(self, kind: type[T]) -> None:
        self._value: T = kind()
        if not dataclasses.is_dataclass(kind):
            raise TypeError("the state must be a dataclass whose fields all have defaults")
        # Refuses now what could not be restored after a failover.
        _json.schema(kind)

        self._hints = _json.field_hints(cast(Any, kind))
        # Fields that another version of the agent has stored, kept for a rollback.
        self._unknown: dict[str, Any] = {}
        self._mutex = threading.Lock()
        self._owner: int | None = None
        self._is_dirty = False
        self._on_dirty: Callable[[], None] | None = None
        # The latest encoding, while the state is small enough for each block to renew it.
        self._checked: bytes | None = None
        self._is_unsavable = False
        self._encode()

    def __enter__(self) -> T:
        if self._on_dirty is None:
            raise RuntimeError("the state arrives after agent.run(), so use it only in handlers")

        self._acquire()
        return self._value

    def __exit__(self, *exception: object) -> None:
        was_dirty, self._is_dirty = self._is_dirty, True
        try:
            if self._checked or self._is_unsavable:
                self._check()
        finally:
            self._release()
            if not was_dirty and self._on_dirty:
                self._on_dirty()

    def _check(self) -> None:
        """Fails a block whose changes can't be saved, so that nobody relies on them."""
        try:
            self._encode()
        except (TypeError, ValueError) as error:
            if not self._checked:
                raise TypeError(f"the state can't be saved: {error}") from None

            self._restore(json.loads(self._checked))
            raise TypeError(f"this block's changes to the state are undone: {error}") from None

    def _encode(self) -> bytes:
        self._is_unsavable = True
        fields = {name: getattr(self._value, name) for name in self._hints}
        data = _json.encode({**self._unknown, **fields}).encode()

        self._is_unsavable = False
        self._checked = data if len(data) <= MAX_CHECKED_SIZE else None
        return data

    def _acquire(self) -> None:
        if self._owner == threading.get_ident() or not self._mutex.acquire(timeout=WAIT_TIMEOUT):
            raise RuntimeError("the state is in use: don't call, await or nest inside its block")
        self._owner = threading.get_ident()

    def _release(self) -> None:
        self._owner = None
        self._mutex.release()

    def _snapshot(self) -> bytes:
        """Returns the value between two blocks, as JSON."""
        self._acquire()
        try:
            self._is_dirty = False
            return self._encode()
        finally:
            self._release()

    def _restore(self, snapshot: Any) -> None:
        for name, stored in _json.decode(snapshot, dict, "the stored state").items():
            if name not in self._hints:
                self._unknown[name] = stored
                continue

            # Filling the default keeps the factory of a `defaultdict`, and the bound of a `deque`.
            value = _json.decode(stored, self._hints[name], name, strict=False)
            default = getattr(self._value, name, None)
            if isinstance(default, dict) and isinstance(value, dict):
                default.clear()
                default.update(value)
            elif isinstance(default, deque) and isinstance(value, deque):
                default.clear()
                default.extend(value)
            else:
                object.__setattr__(self._value, name, value)

        self._encode()
