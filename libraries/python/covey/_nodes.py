"""The bookkeeping for one container or record in the state.

A *node* has a shallow copy of its value as of the last block, `saved`, which serves both to find
the changes and to undo them. It also knows its *places*: the nodes that contain it. `_tracked`
reports each write to the node, so that the end of a block looks only at what was written.

At the end of a block, `_tree` calls `plan` on each node that was written. Then it either reads
`edits` and calls `accept`, or it calls `undo`. Until then, `saved` and the places are the old ones.
"""

from __future__ import annotations

import operator
import threading
from collections import OrderedDict
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Any

from . import _json
from ._storable import ABSENT, member_name

if TYPE_CHECKING:
    from ._tree import Tree

# Operation of JSON Patch, the key or index, and the new item.
Edit = tuple[str, Any, Any]
# A node, a key or index in it, and the item there.
Link = tuple["Node", Any, Any]

# Up to this many edits are always sent one by one, because the other items may be large.
FEW_EDITS = 8

# The nodes whose values report their writes, by `id` of the value. Each keeps its value alive.
reporting: dict[int, Node] = {}


def before_write(value: object) -> Any:
    """Returns the node of `value`, ready for a write, or `None` if it is no part of a state."""
    node = reporting.get(id(value))
    if node is not None:
        if node.tree.owner != threading.get_ident():
            raise RuntimeError(
                "this value is part of the state: change it inside `with state`, or change a copy"
            )
        node.touch()
    return node


def is_same(old: Any, new: Any) -> bool:
    """Tells whether replacing `old` by `new` changes nothing. `1 == True`, but not in JSON."""
    return old is new or (type(old) is type(new) and type(old) in (str, int) and old == new)


def are_identical(old: Collection[Any], new: Collection[Any]) -> bool:
    return len(old) == len(new) and all(map(operator.is_, old, new))


class Node:
    __slots__ = ("aliases", "is_dirty", "key", "parent", "position", "saved", "tree", "value")

    def __init__(self, tree: Tree, value: Any, saved: Any) -> None:
        self.tree = tree
        self.value = value
        self.saved = saved
        self.is_dirty = False
        # The first place. In an array the key is `None`, because indexes shift.
        self.parent: Node | None = None
        self.key: Any = None
        # Further places, each with its count. Few nodes have any.
        self.aliases: dict[tuple[Node, Any], int] | None = None
        # Where an array has last seen this node.
        self.position = 0

    def places(self) -> dict[tuple[Node, Any], int]:
        """Counts the occurrences of this node under each parent and key."""
        if self.parent is None:
            return {}

        places = dict(self.aliases) if self.aliases else {}
        places[self.parent, self.key] = places.get((self.parent, self.key), 0) + 1
        return places

    def add_place(self, parent: Node, key: Any) -> None:
        if self.parent is None:
            self.parent, self.key = parent, key
            return

        self.aliases = self.aliases or {}
        self.aliases[parent, key] = self.aliases.get((parent, key), 0) + 1

    def remove_place(self, parent: Node, key: Any) -> None:
        if not self.aliases:
            self.parent = None
            return

        place = parent, key
        if place not in self.aliases:
            place = self.parent, self.key = next(reversed(self.aliases))
        self.aliases[place] -= 1
        if not self.aliases[place]:
            del self.aliases[place]

    def touch(self) -> None:
        if not self.is_dirty:
            self.is_dirty = True
            self.tree.dirty.append(self)
            self.begin()

    def adopt(self, child: Node, key: Any) -> None:
        child.add_place(self, key)

    def disown(self, child: Node, key: Any) -> None:
        child.remove_place(self, key)

    def find(self, child: Node, key: Any, count: int) -> Iterable[Any]:
        """Returns the keys or indexes in `saved` for one of the places of `child`."""
        return (key,)

    def name(self, key: Any) -> str:
        """Returns the JSON name of a key in `saved`."""
        return str(key)

    def begin(self) -> None:
        """Starts the record of a block's writes."""

    def lose_track(self) -> None:
        """Notes that anything may have changed, so that `plan` compares everything."""

    def end(self) -> None:
        """Drops the record of a block's writes."""
        self.is_dirty = False

    def children(self) -> Iterable[tuple[Any, Any]]:
        """Returns each key or index in `saved`, with its item."""
        raise NotImplementedError

    def differs(self) -> bool:
        """Compares all of the value with `saved`."""
        raise NotImplementedError

    def plan(self) -> None:
        """Works out what has changed. Never fails, since the value may have left the state."""
        raise NotImplementedError

    def keeps(self, key: Any) -> bool:
        """Tells whether the edits leave the item at this key of `saved` alone."""
        raise NotImplementedError

    def edits(self) -> list[Edit] | None:
        """Returns the steps from `saved` to the value, or `None` if replacing it is cheaper."""
        raise NotImplementedError

    def accept(self, added: list[Link], removed: list[Link]) -> None:
        """Brings `saved` up to date, and lists the items that came and went."""
        raise NotImplementedError

    def undo(self) -> None:
        raise NotImplementedError

    def exchange(self, key: Any, item: Any) -> None:
        """Puts an equal item in the place of another, which counts as no change."""
        raise NotImplementedError


class RecordNode(Node):
    """An instance of a dataclass. It has few fields, so `plan` compares them all."""

    __slots__ = ("_changed", "fields")

    def __init__(self, tree: Tree, value: Any) -> None:
        self.fields = _json.field_names(value.__class__)
        self._changed: dict[str, Any] | None = None
        super().__init__(tree, value, [getattr(value, name) for name in self.fields])

    def end(self) -> None:
        self.is_dirty = False
        self._changed = None

    def children(self) -> Iterable[tuple[Any, Any]]:
        return zip(self.fields, self.saved)

    def differs(self) -> bool:
        return any(getattr(self.value, name, ABSENT) is not old for name, old in self.children())

    def plan(self) -> None:
        self._changed = {}
        for name, old in zip(self.fields, self.saved):
            new = getattr(self.value, name, ABSENT)
            if not is_same(old, new):
                self._changed[name] = new

    def keeps(self, key: Any) -> bool:
        return not self._changed or key not in self._changed

    def edits(self) -> list[Edit] | None:
        return [("add", name, new) for name, new in (self._changed or {}).items()]

    def accept(self, added: list[Link], removed: list[Link]) -> None:
        for name, new in (self._changed or {}).items():
            at = self.fields[name]
            removed.append((self, name, self.saved[at]))
            added.append((self, name, new))
            self.saved[at] = new

    def undo(self) -> None:
        for name, old in self.children():
            if getattr(self.value, name, ABSENT) is not old:
                object.__setattr__(self.value, name, old)

    def exchange(self, key: Any, item: Any) -> None:
        object.__setattr__(self.value, key, item)
        self.saved[self.fields[key]] = item


class DictNode(Node):
    """A dictionary. Its order is saved too, so a key that is removed and set again moves."""

    __slots__ = ("_is_lost", "_is_replaced", "_names", "_owners", "_removed", "_written")

    def __init__(self, tree: Tree, value: Any) -> None:
        super().__init__(tree, value, dict(value.items()))
        # The JSON name of each key that isn't text, and the reverse. `d[1.0]` finds the key `1`.
        self._names: dict[Any, str] | None = None
        self._owners: dict[str, Any] | None = None
        for key in self.saved:
            self._learn_name(key)

    def begin(self) -> None:
        self._removed: set[Any] = set()
        self._written: dict[Any, Any] = {}
        self._is_lost = False

    def wrote(self, key: Any, item: Any) -> None:
        self._written[key] = item

    def deleted(self, key: Any) -> None:
        self._written.pop(key, None)
        if key in self.saved:
            self._removed.add(key)

    def lose_track(self) -> None:
        self._is_lost = True

    def end(self) -> None:
        self.is_dirty = False
        del self._removed, self._written

    def name(self, key: Any) -> str:
        if self._names and key in self._names:
            return self._names[key]
        return member_name(key)

    def children(self) -> Iterable[tuple[Any, Any]]:
        saved: dict[Any, Any] = self.saved
        return saved.items()

    def differs(self) -> bool:
        old, new = self.saved, self.value
        return not (are_identical(old, new) and are_identical(old.values(), new.values()))

    def plan(self) -> None:
        if self._is_lost:
            self._compare()

        for key, new in list(self._written.items()):
            if key not in self._removed and is_same(self.saved.get(key, ABSENT), new):
                del self._written[key]
        self._is_replaced = len(self._removed) > max(FEW_EDITS, len(self.value))

    def _compare(self) -> None:
        keys = iter(self.value)
        expected = next(keys, ABSENT)
        self._removed = set()
        for key in self.saved:
            if is_same(key, expected):
                expected = next(keys, ABSENT)
            else:
                self._removed.add(key)
        self._written = dict(self.value.items())

    def keeps(self, key: Any) -> bool:
        return not (self._is_replaced or key in self._removed or key in self._written)

    def edits(self) -> list[Edit] | None:
        if self._is_replaced:
            return None

        edits: list[Edit] = [("remove", self.name(key), None) for key in self._removed]
        new_names = set()
        for key, new in self._written.items():
            if self._stays(key):
                edits.append(("add", self.name(key), new))
                continue

            name = member_name(key)
            twin = self._owners.get(name, name) if self._owners else name
            if name in new_names or self._stays(twin):
                raise ValueError(f"two keys of a dictionary are both {name!r} in JSON")
            new_names.add(name)
            edits.append(("add", name, new))
        return edits

    def _stays(self, key: Any) -> bool:
        return key in self.saved and key not in self._removed

    def accept(self, added: list[Link], removed: list[Link]) -> None:
        for key in self._removed:
            removed.append((self, key, self.saved.pop(key)))
            if self._names and self._owners and key in self._names:
                del self._owners[self._names.pop(key)]

        for key, new in self._written.items():
            if key in self.saved:
                removed.append((self, key, self.saved[key]))
            else:
                self._learn_name(key)
            self.saved[key] = new
            added.append((self, key, new))

    def _learn_name(self, key: Any) -> None:
        if isinstance(key, str):
            return
        if self._names is None or self._owners is None:
            self._names, self._owners = {}, {}

        name = self._names[key] = member_name(key)
        self._owners[name] = key

    def undo(self) -> None:
        # Only a key that was removed needs its old position back.
        if not (self._is_lost or self._removed):
            for key in list(self._written):
                if key in self.saved:
                    self.value[key] = self.saved[key]
                else:
                    del self.value[key]
        elif isinstance(self.value, OrderedDict):
            self.value.clear()
            self.value.update(self.saved)
        else:
            dict.clear(self.value)
            dict.update(self.value, self.saved)

    def exchange(self, key: Any, item: Any) -> None:
        dict.__setitem__(self.value, key, item)
        self.saved[key] = item
