"""The memory of an agent. Each block is a transaction, whose changes go to Covey as a patch."""

from __future__ import annotations

import dataclasses
import sys
import threading
from collections import deque
from typing import TYPE_CHECKING, Any, Callable, Generic, TypeVar

from . import _json
from ._connection import block, handling

if TYPE_CHECKING:
    from ._tree import Tree

T = TypeVar("T")

# Takes the patch of a block, and the id of the message in whose handler the block ran.
Save = Callable[[bytes, "int | None"], None]

# Seconds after which we take a wait for the state to be a deadlock.
WAIT_TIMEOUT = 10


class State(Generic[T]):
    """See `Agent.state`. `with state as value:` gives the value to one handler at a time."""

    def __init__(self, kind: type[T]) -> None:
        self._value: T = kind()
        if not dataclasses.is_dataclass(kind):
            raise TypeError("the state must be a dataclass whose fields all have defaults")
        # Refuses now what could not be restored after a failover.
        _json.schema(kind)
        _json.encode(self._value)

        # Agents without a state start sooner without these modules.
        from ._heaps import track_heaps
        from ._tree import Tree

        track_heaps()
        self._make_tree = Tree
        self._mutex = threading.Lock()
        self._save: Save | None = None
        # Made by the restore or the first block.
        self._tree: Tree | None = None

    def __enter__(self) -> T:
        if self._save is None:
            raise RuntimeError("the state arrives after agent.run(), so use it only in handlers")

        block.tree = self._begin()
        if handler := handling.get():
            handler.has_used_state = True
        return self._value

    def __exit__(self, kind: object, error: object, traceback: object) -> None:
        tree = self._tree
        assert tree is not None
        try:
            if tree.watched:
                tree.notice_writes()
            if tree.dirty and kind is None:
                self._commit(tree, "this block's changes to the state")
        finally:
            self._end(tree)

    def _begin(self) -> Tree:
        if self._is_held() or not self._mutex.acquire(timeout=WAIT_TIMEOUT):
            raise RuntimeError("the state is in use: don't call, await or nest inside its block")

        try:
            tree = self._tree = self._tree or self._make_tree(self._value, {}, None)
            tree.owner = threading.get_ident()
            if tree.is_ahead and not tree.dirty:
                self._save_defaults(tree)
            if tree.watched:
                self._catch_up(tree)
        except BaseException:
            self._end(self._tree)
            raise
        return tree

    def _end(self, tree: Tree | None) -> None:
        """Undoes whatever wasn't committed, and lets the next block begin."""
        try:
            if tree and tree.dirty:
                tree.undo()
        finally:
            if tree:
                tree.owner = None
            self._mutex.release()

    def _is_held(self) -> bool:
        return self._tree is not None and self._tree.owner == threading.get_ident()

    def _commit(self, tree: Tree, what: str) -> None:
        try:
            patch = tree.commit()
        except Exception as error:
            raise TypeError(f"{what} can't be saved, and are undone: {error}") from None

        # The mutex is still held, so the patch precedes everything that could have seen the change.
        if patch and self._save:
            handler = handling.get()
            self._save(patch, handler.id if handler else None)

    def _save_defaults(self, tree: Tree) -> None:
        # They are no change of the handler, so a retry of its call still runs.
        if (patch := tree.commit()) and self._save:
            self._save(patch, None)

    def _catch_up(self, tree: Tree) -> None:
        """Saves what was changed outside a block, in containers that couldn't refuse it."""
        tree.notice_writes()
        if tree.dirty:
            try:
                self._commit(tree, "changes outside `with state`")
            except TypeError as error:
                # The block that is about to begin isn't at fault.
                tree.undo()
                sys.stderr.write(f"Error: {error}\n")
        tree.stop_watching()

    def _encode_result(self, result: Any) -> str:
        """Encodes what a handler returns, which may be part of the state, between two blocks."""
        is_scalar = result is None or isinstance(result, (str, int, float))
        if self._tree is None or self._is_held() or (is_scalar and not self._tree.watched):
            return _json.encode(result)

        tree = self._begin()
        try:
            return _json.encode(result)
        finally:
            self._end(tree)

    def _connect(self, save: Save) -> None:
        """Sends the patches to `save`, which has no copy of the state so far."""
        self._disconnect()
        self._save = save

    def _save_outside_changes(self) -> None:
        if self._tree and self._tree.watched:
            self._end(self._begin())

    def _disconnect(self) -> None:
        """Stops tracking the value."""
        with self._mutex:
            if self._tree:
                self._tree.release()
            self._tree = None

    def _restore(self, stored: Any) -> None:
        self._disconnect()
        value: Any = self._value
        hints = _json.field_hints(value.__class__)
        unknown: _json.Unknown = {}

        for name, item in _json.decode(stored, dict, "the stored state").items():
            if name in hints:
                _set_field(value, name, _json.decode(item, hints[name], name, False, unknown))
            else:
                unknown.setdefault(id(value), _json.UnknownFields(value, {})).fields[name] = item

        self._tree = self._make_tree(value, unknown, stored)


def _set_field(record: Any, name: str, value: Any) -> None:
    # Filling the default keeps the factory of a `defaultdict`, and the bound of a `deque`.
    default = getattr(record, name, None)
    if isinstance(default, dict) and isinstance(value, dict):
        default.clear()
        default.update(value)
    elif isinstance(default, deque) and isinstance(value, deque):
        default.clear()
        default.extend(value)
    else:
        object.__setattr__(record, name, value)
