"""The nodes (see `_nodes`) of the values that JSON holds as arrays."""

from __future__ import annotations

import bisect
import itertools
import operator
from collections import deque
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any

from ._nodes import FEW_EDITS, Edit, Link, Node, are_identical, is_same

if TYPE_CHECKING:
    from ._tree import Tree

# The items that take the place of `saved[start:stop]`.
Hunk = tuple[int, int, list[Any]]
# Untouched items: their index in `saved`, their index in the value, and their number.
Run = tuple[int, int, int]

# Each write walks over the runs, so beyond this number one comparison at the end is cheaper.
MAX_RUNS = 128
# Each insertion or removal makes Covey shift the rest of the array, at about 1/200 of the cost of
# sending that rest again.
MAX_SHIFTS = 200


class ArrayNode(Node):
    """A value whose changes are hunks."""

    __slots__ = ("_hunks", "_is_replaced", "_offset")

    def __init__(self, tree: Tree, value: Any) -> None:
        super().__init__(tree, value, list(value))
        # Items that have left at the front. Positions include it, so a queue keeps them valid.
        self._offset = 0

    def adopt(self, child: Node, key: Any) -> None:
        child.add_place(self, None)
        child.position = key + self._offset

    def disown(self, child: Node, key: Any) -> None:
        child.remove_place(self, None)

    def find(self, child: Node, key: Any, count: int) -> Iterable[Any]:
        if count > 1:
            return [at for at, item in enumerate(self.saved) if item is child.value]

        # The search widens from the last position, so it costs as much as the item has moved.
        guess = min(max(child.position - self._offset, 0), len(self.saved) - 1)
        reach = 0
        while True:
            start = max(guess - reach, 0)
            nearby = list(map(id, self.saved[start : guess + reach + 1]))
            if id(child.value) in nearby or reach >= len(self.saved):
                at = start + nearby.index(id(child.value))
                child.position = at + self._offset
                return (at,)
            reach = 4 * reach + 4

    def children(self) -> Iterable[tuple[Any, Any]]:
        return enumerate(self.saved)

    def differs(self) -> bool:
        return not are_identical(self.saved, self.value)

    def begin(self) -> None:
        self._hunks: list[Hunk] = []

    def end(self) -> None:
        self.is_dirty = False
        del self._hunks

    def plan(self) -> None:
        self._hunks = self._find_hunks()

        edits = shifts = 0
        for start, stop, items in self._hunks:
            edits += abs(stop - start - len(items))
            edits += sum(map(operator.is_not, self.saved[start:stop], items))
            if stop < len(self.saved):
                shifts += abs(stop - start - len(items))
        self._is_replaced = shifts > MAX_SHIFTS or edits > max(FEW_EDITS, len(self.value) // 2)

    def _find_hunks(self) -> list[Hunk]:
        """Returns the changes, in ascending order."""
        raise NotImplementedError

    def keeps(self, key: Any) -> bool:
        if self._is_replaced:
            return False

        preceding = bisect.bisect_left(self._hunks, (key + 1,))
        if not preceding:
            return True
        start, stop, items = self._hunks[preceding - 1]
        return key >= stop or (key - start < len(items) and items[key - start] is self.saved[key])

    def edits(self) -> list[Edit] | None:
        if self._is_replaced:
            return None

        # From the back, so that the indexes of the remaining hunks stay valid.
        edits: list[Edit] = []
        for start, stop, items in reversed(self._hunks):
            for at in range(stop - 1, start + len(items) - 1, -1):
                edits.append(("remove", at, None))
            for at, item in enumerate(items, start):
                if at >= stop:
                    edits.append(("add", at, item))
                elif not is_same(self.saved[at], item):
                    edits.append(("replace", at, item))
        return edits

    def accept(self, added: list[Link], removed: list[Link]) -> None:
        growth = 0
        for start, stop, items in self._hunks:
            first, last = start + growth, stop + growth
            removed.extend([(self, None, item) for item in self.saved[first:last]])
            added.extend([(self, at, item) for at, item in enumerate(items, first)])
            self.saved[first:last] = items
            growth += len(items) - (stop - start)
            if start == 0:
                self._offset -= growth


class TupleNode(ArrayNode):
    """A tuple or frozen set that contains something changeable. It has no changes of its own."""

    __slots__ = ()

    def differs(self) -> bool:
        return False

    def exchange(self, key: Any, item: Any) -> None:
        self.saved[key] = item
        self.tree.exchange(self, tuple.__new__(type(self.value), self.saved))


class ListNode(ArrayNode):
    """A list or deque."""

    __slots__ = ("_runs",)

    def begin(self) -> None:
        super().begin()
        self._runs: list[Run] | None = [(0, 0, len(self.saved))] if self.saved else []

    def end(self) -> None:
        super().end()
        self._runs = None

    def lose_track(self) -> None:
        self._runs = None

    def spliced(self, at: int, removed: int, added: int) -> None:
        """Notes that `added` items have taken the place of `removed` items at the index `at`."""
        if self._runs is None or not (removed or added):
            return

        runs = []
        for old, new, length in self._runs:
            if new < at:
                runs.append((old, new, min(length, at - new)))
            skipped = max(at + removed - new, 0)
            if skipped < length:
                runs.append((old + skipped, new + skipped + added - removed, length - skipped))
        self._runs = runs if len(runs) <= MAX_RUNS else None

    def _find_hunks(self) -> list[Hunk]:
        runs = self._common_ends() if self._runs is None else self._runs

        hunks = []
        old_end = new_end = 0
        for old, new, length in (*runs, (len(self.saved), len(self.value), 0)):
            if old > old_end or new > new_end:
                hunks.append((old_end, old, self._slice(new_end, new)))
            old_end, new_end = old + length, new + length
        return hunks

    def _common_ends(self) -> list[Run]:
        old, new = self.saved, self.value
        shorter = min(len(old), len(new))
        front = _count_identical(old, new, shorter)
        back = _count_identical(reversed(old), reversed(new), shorter - front)
        return [(0, 0, front), (len(old) - back, len(new) - back, back)]

    def _slice(self, start: int, stop: int) -> list[Any]:
        if not isinstance(self.value, deque):
            return list(self.value[start:stop])

        # A deque can only be walked from one of its ends.
        length = len(self.value)
        if start <= length - stop:
            return list(itertools.islice(self.value, start, stop))
        return list(itertools.islice(reversed(self.value), length - stop, length - start))[::-1]

    def undo(self) -> None:
        self._plain().clear(self.value)
        self._plain().extend(self.value, self.saved)

    def exchange(self, key: Any, item: Any) -> None:
        self._plain().__setitem__(self.value, key, item)
        self.saved[key] = item

    def _plain(self) -> Any:
        return deque if isinstance(self.value, deque) else list


def _count_identical(old: Iterable[Any], new: Iterable[Any], limit: int) -> int:
    differences = itertools.compress(range(limit), map(operator.is_not, old, new))
    return next(differences, limit)


class SetNode(ArrayNode):
    """A set. `saved` has the order of Covey's array, in which the last member fills a gap."""

    __slots__ = ("_added", "_indexes", "_is_lost", "_removed")

    def __init__(self, tree: Tree, value: Any) -> None:
        super().__init__(tree, value)
        self._indexes = {member: at for at, member in enumerate(self.saved)}

    def begin(self) -> None:
        super().begin()
        self._added: dict[Any, None] = {}
        self._removed: set[int] = set()
        self._is_lost = False

    def end(self) -> None:
        super().end()
        del self._added, self._removed

    def lose_track(self) -> None:
        self._is_lost = True

    def inserted(self, member: Any) -> None:
        self._added[member] = None

    def deleted(self, member: Any) -> None:
        self._added.pop(member, None)
        if member in self._indexes:
            self._removed.add(self._indexes[member])

    def differs(self) -> bool:
        return set(map(id, self.saved)) != set(map(id, self.value))

    def _find_hunks(self) -> list[Hunk]:
        if self._is_lost:
            old, new = set(map(id, self.saved)), set(map(id, self.value))
            self._removed = {at for at, member in enumerate(self.saved) if id(member) not in new}
            self._added = {member: None for member in self.value if id(member) not in old}

        before = len(self.saved)
        end = min(before, before - len(self._removed) + len(self._added))
        spare = [self.saved[at] for at in range(end, before) if at not in self._removed]
        spare += self._added

        hunks = [(at, at + 1, [spare.pop()]) for at in sorted(self._removed) if at < end]
        if spare or end < before:
            hunks.append((end, before, spare))
        return hunks

    def members(self) -> list[Any]:
        """Returns the members in the order that the array has after the edits."""
        members = list(self.saved)
        for start, stop, items in self._hunks if self.is_dirty else ():
            members[start:stop] = items
        return members

    def accept(self, added: list[Link], removed: list[Link]) -> None:
        for at in self._removed:
            del self._indexes[self.saved[at]]
        for start, _, items in self._hunks:
            self._indexes.update(zip(items, itertools.count(start)))
        super().accept(added, removed)

    def undo(self) -> None:
        set.clear(self.value)
        set.update(self.value, self.saved)
