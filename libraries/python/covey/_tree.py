"""The nodes (see `_nodes`) of one state, which commit or undo a block together.

A plain list, dictionary or set can't report its writes, and its class can't be changed. When a
block stores one, the program may still have a variable for it, so a tracked copy can't take its
place yet. Such a node is *watched*: it is compared with what was saved around every block. Once
only the state refers to it, it is exchanged for a tracked copy, and costs nothing more.
"""

from __future__ import annotations

import enum
import sys
from collections import deque
from typing import Any

from . import _json
from ._arrays import ListNode, SetNode, TupleNode
from ._nodes import DictNode, Link, Node, RecordNode, reporting
from ._patch import Patch
from ._storable import Converter
from ._tracked import SUBCLASSES, TRACKED, track_record, tracked_copy

# Bytes of JSON. Covey accepts 64 MiB, but writes some numbers differently, and a line adds to it.
MAX_SIZE = (64 << 20) - (64 << 10)

_SCALARS = frozenset((str, int, float, bool, type(None)))


class Tree:
    def __init__(self, value: Any, unknown: _json.Unknown, stored: dict[str, Any] | None) -> None:
        """Tracks `value`, which was restored from `stored` if Covey has a copy."""
        self.unknown = unknown
        # The thread that is in a block, and the nodes that it has written.
        self.owner: int | None = None
        self.dirty: list[Node] = []
        self.watched: dict[int, Node] = {}

        members = Converter(self).convert(value, 0)
        # Upper bound for the size of Covey's copy.
        self._size = len(_json.encode(members).encode())
        # The fields in which that copy differs, such as new ones. `None` if there is no copy.
        self._stale: list[str] | None = None
        if stored is not None:
            self._stale = [
                name
                for name in _json.field_names(value.__class__)
                if name not in stored or _json.encode(stored[name]) != _json.encode(members[name])
            ]
        # A default may be random, so it is saved before anyone sees it.
        self.is_ahead = self._stale != []

        self.root: Node = RecordNode(self, value)
        self._register(self.root)
        # Only `object.__setattr__` can set a field of a frozen state, and it reports nothing.
        if _json.is_frozen(type(value)):
            self.watched[id(value)] = self.root
        for key, item in self.root.children():
            self._link(self.root, key, item)

    def node_of(self, value: Any) -> Node | None:
        node = reporting.get(id(value))
        if node is not None and node.tree is self:
            return node
        return self.watched.get(id(value))

    def notice_writes(self) -> None:
        """Finds the writes that nothing has reported."""
        for node in self.watched.values():
            if node.differs():
                node.touch()
                node.lose_track()

    def commit(self) -> bytes | None:
        """Accepts the writes, and returns their patch if there is a change.

        Raises if they can't be saved. Then nothing is accepted, and the caller must `undo`.
        """
        patch = Patch(self)
        data = None if patch.is_empty() and not self.is_ahead else self._encode(patch)

        added: list[Link] = []
        removed: list[Link] = []
        for node in self.dirty:
            if patch.remains(node):
                node.accept(added, removed)
        self._end_block()

        # Adding comes first, so that a value that only moves keeps its nodes.
        for parent, key, item in added:
            self._link(parent, key, item)
        for parent, key, item in removed:
            self._unlink(parent, key, item)
        return data

    def undo(self) -> None:
        for node in self.dirty:
            node.undo()
        self._end_block()

    def _end_block(self) -> None:
        for node in self.dirty:
            node.end()
        self.dirty.clear()

    def _encode(self, patch: Patch) -> bytes:
        for name in self._stale or ():
            patch.rewrite_field(name)
        data = patch.encode()

        # No patch adds more than its own length, so measuring the state is rarely necessary.
        size = self._size + len(data)
        if size > MAX_SIZE or self._stale is None:
            whole = _json.encode(Converter(self).convert(self.root.value, 0)).encode()
            size = len(whole)
            if size > MAX_SIZE:
                raise ValueError(f"the state would have {size:,} bytes, but the limit is 64 MiB")
            if len(data) > MAX_SIZE or self._stale is None:
                data = b'[{"op":"replace","path":"","value":%s}]' % whole

        self._size, self._stale, self.is_ahead = size, [], False
        return data

    def _link(self, parent: Node, key: Any, value: Any) -> None:
        if type(value) in _SCALARS:
            return
        if known := self.node_of(value):
            return parent.adopt(known, key)
        if self._is_constant(value):
            return

        node: Node = _node_class(value)(self, value)
        self._register(node)
        parent.adopt(node, key)
        for key, item in node.children():
            self._link(node, key, item)

    def _unlink(self, parent: Node, key: Any, value: Any) -> None:
        if type(value) in _SCALARS or not (node := self.node_of(value)):
            return

        parent.disown(node, key)
        if node.parent is None:
            self._forget(node)

    def _forget(self, node: Node) -> None:
        self._unregister(node)
        self.unknown.pop(id(node.value), None)
        for key, item in node.children():
            self._unlink(node, key, item)

    def release(self) -> None:
        """Stops tracking, which leaves the values free for another state."""
        self._forget(self.root)

    def _register(self, node: Node) -> None:
        value = node.value
        can_report = type(value) in TRACKED or isinstance(node, (RecordNode, TupleNode))
        # In a test, several agents may have stored the same global.
        if not can_report or id(value) in reporting:
            self.watched[id(value)] = node
            return

        reporting[id(value)] = node
        if isinstance(node, RecordNode):
            track_record(value)

    def _unregister(self, node: Node) -> None:
        self.watched.pop(id(node.value), None)
        if reporting.get(id(node.value)) is node:
            del reporting[id(node.value)]

    def _is_constant(self, value: Any) -> bool:
        if value is None or isinstance(value, (str, int, float, enum.Enum)):
            return True
        if isinstance(value, (tuple, frozenset)):
            return all(map(self._is_constant, value))
        if not _json.is_frozen(type(value)) or id(value) in self.unknown:
            return False

        names = _json.field_names(value.__class__)
        return all(self._is_constant(getattr(value, name)) for name in names)

    def stop_watching(self) -> None:
        """Exchanges each watched container for a tracked one, unless the program could tell."""
        for node in list(self.watched.values()):
            if type(node.value) in SUBCLASSES and _is_private(node):
                self.exchange(node, tracked_copy(node.value))

    def exchange(self, node: Node, value: Any) -> None:
        """Replaces the value of `node` by an equal one, in all its places."""
        keys = [
            (parent, key)
            for (parent, place), count in node.places().items()
            for key in parent.find(node, place, count)
        ]
        self._unregister(node)
        node.value = value
        self._register(node)
        for parent, key in keys:
            parent.exchange(key, value)


def _node_class(value: Any) -> Any:
    if isinstance(value, dict):
        return DictNode
    if isinstance(value, (list, deque)):
        return ListNode
    if isinstance(value, set):
        return SetNode
    return TupleNode if isinstance(value, (tuple, frozenset)) else RecordNode


def _is_private(node: Node) -> bool:
    """Tells whether the state has the only references to the value of `node`."""
    # Only CPython counts references. Elsewhere, everything stays watched.
    if not hasattr(sys, "getrefcount"):
        return False

    # Each place has one reference in the value and one in `saved`. The node has one, and the
    # argument is another.
    places = node.places()
    if sys.getrefcount(node.value) != 2 * sum(places.values()) + 2:
        return False
    # A tuple has to be exchanged along with its item.
    return all(_is_private(parent) for parent, _ in places if isinstance(parent, TupleNode))
