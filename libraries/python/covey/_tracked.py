"""Containers and records that report each write to their node (see `_nodes`).

Reads aren't intercepted, so they are as fast as ever. A value that has left the state has no node,
and behaves like a plain one. Copies and pickles are plain.
"""

from __future__ import annotations

import functools
import operator
from collections import Counter, OrderedDict, defaultdict, deque
from typing import Any, Callable

from . import _json
from ._nodes import before_write, reporting
from ._storable import ABSENT


def _wholesale(name: str) -> Callable[..., Any]:
    """Wraps a method that takes time for every item anyway, so that a comparison is affordable."""

    def method(self: Any, /, *args: Any, **kwargs: Any) -> Any:
        if node := before_write(self):
            node.lose_track()
        return getattr(self._plain, name)(self, *args, **kwargs)

    return method


class _Tracked:
    __slots__ = ()
    _plain: Any

    def __new__(cls, /, *args: Any, **kwargs: Any) -> Any:
        # `dataclasses.asdict` and several `copy` methods call the class of what they copy.
        return cls._plain(*args, **kwargs)

    def __reduce_ex__(self: Any, protocol: Any) -> Any:
        if self._plain is list:
            return list, (), None, iter(self)
        if self._plain is dict:
            return dict, (), None, None, iter(self.items())
        return (self._plain, *self._plain.__reduce__(self)[1:])

    clear = _wholesale("clear")


class _Sequence(_Tracked):
    __slots__ = ()

    def _splice(self: Any, method: Any, at: int, removed: int, *args: Any) -> Any:
        """Runs a method that replaces `removed` items at the index `at`."""
        node, length = before_write(self), len(self)
        result = method(self, *args)
        if node:
            node.spliced(at, removed, len(self) - length + removed)
        return result

    def _span(self: Any, index: Any) -> tuple[int, int]:
        """Returns the start and length of a range that covers an index or slice."""
        if not isinstance(index, slice):
            at = operator.index(index)
            return (at + len(self) if at < 0 else at), 1

        start, stop, step = index.indices(len(self))
        return (start, max(stop - start, 0)) if step == 1 else (0, len(self))

    def __setitem__(self, index: Any, item: Any) -> None:
        # A generator may read or change this list, so it runs first.
        item = list(item) if isinstance(index, slice) else item
        self._splice(self._plain.__setitem__, *self._span(index), index, item)

    def __delitem__(self, index: Any) -> None:
        self._splice(self._plain.__delitem__, *self._span(index), index)

    def insert(self, index: Any, item: Any, /) -> None:
        at, _ = self._span(slice(operator.index(index), None))
        self._splice(self._plain.insert, at, 0, index, item)

    def remove(self: Any, item: Any, /) -> None:
        del self[self.index(item)]

    def __iadd__(self: Any, items: Any) -> Any:
        self.extend(items)
        return self

    reverse = _wholesale("reverse")
    __imul__ = _wholesale("__imul__")


class _List(_Sequence):
    __slots__ = ()

    def append(self: Any, item: Any, /) -> None:
        self._splice(list.append, len(self), 0, item)

    def extend(self: Any, items: Any, /) -> None:
        if isinstance(items, (list, tuple)):
            self._splice(list.extend, len(self), 0, list(items))
            return

        # A generator may look at what it has added so far.
        for item in items:
            self.append(item)

    def pop(self, index: Any = -1, /) -> Any:
        return self._splice(list.pop, *self._span(index), index)

    sort = _wholesale("sort")


class _Deque(_Sequence):
    __slots__ = ()

    def append(self: Any, item: Any, /) -> None:
        if self and len(self) == self.maxlen:
            self.popleft()
        self._splice(deque.append, len(self), 0, item)

    def appendleft(self: Any, item: Any, /) -> None:
        if self and len(self) == self.maxlen:
            self.pop()
        self._splice(deque.appendleft, 0, 0, item)

    def extend(self: Any, items: Any, /) -> None:
        for item in list(items) if items is self else items:
            self.append(item)

    def extendleft(self: Any, items: Any, /) -> None:
        for item in list(items) if items is self else items:
            self.appendleft(item)

    def pop(self: Any) -> Any:
        return self._splice(deque.pop, len(self) - 1, 1)

    def popleft(self) -> Any:
        return self._splice(deque.popleft, 0, 1)

    def rotate(self: Any, steps: Any = 1, /) -> None:
        node, length = before_write(self), len(self)
        deque.rotate(self, steps)
        if not node or not length:
            return

        right = operator.index(steps) % length
        left = length - right
        if right <= left:
            node.spliced(left, right, 0)
            node.spliced(0, 0, right)
        else:
            node.spliced(0, left, 0)
            node.spliced(right, 0, left)


class _Dict(_Tracked):
    __slots__ = ()

    def __setitem__(self, key: Any, item: Any) -> None:
        node = before_write(self)
        self._plain.__setitem__(self, key, item)
        if node:
            node.wrote(key, item)

    def __delitem__(self, key: Any) -> None:
        node = before_write(self)
        self._plain.__delitem__(self, key)
        if node:
            node.deleted(key)

    def pop(self: Any, key: Any, default: Any = ABSENT) -> Any:
        if key in self:
            default = self[key]
            del self[key]
        elif default is ABSENT:
            raise KeyError(key)
        return default

    def popitem(self) -> Any:
        node = before_write(self)
        key, item = self._plain.popitem(self)
        if node:
            node.deleted(key)
        return key, item

    def setdefault(self: Any, key: Any, default: Any = None) -> Any:
        if key not in self:
            self[key] = default
        return self[key]

    def update(self, /, *args: Any, **kwargs: Any) -> None:
        for key, item in dict(*args, **kwargs).items():
            self[key] = item

    def __ior__(self, other: Any) -> Any:
        self.update(other)
        return self


class _DefaultDict(_Dict):
    __slots__ = ()

    def __missing__(self: Any, key: Any) -> Any:
        # From Python 3.14 on, the original doesn't call `__setitem__`.
        if self.default_factory is None:
            raise KeyError(key)
        return self.setdefault(key, self.default_factory())


class _Counter(_Dict):
    __slots__ = ()

    def update(self: Any, /, *args: Any, **kwargs: Any) -> None:
        for key, count in Counter(*args, **kwargs).items():
            self[key] = count + self[key] if key in self else count

    def __ior__(self: Any, other: Any) -> Any:
        return Counter.__ior__(self, other)


class _OrderedDict(_Dict):
    __slots__ = ()

    def popitem(self: Any, last: bool = True) -> Any:
        if not self:
            raise KeyError("dictionary is empty")

        key = next(reversed(self) if last else iter(self))
        return key, self.pop(key)

    def move_to_end(self: Any, key: Any, last: bool = True) -> None:
        node = before_write(self)
        OrderedDict.move_to_end(self, key, last)
        if node and last:
            node.deleted(key)
            node.wrote(next(reversed(self)), self[key])
        elif node:
            node.lose_track()


class _Set(_Tracked):
    __slots__ = ()

    def __repr__(self: Any) -> str:
        return f"{{{', '.join(map(repr, self))}}}" if self else "set()"

    def add(self: Any, member: Any, /) -> None:
        node, length = before_write(self), len(self)
        set.add(self, member)
        if node and len(self) > length:
            node.inserted(member)

    def remove(self: Any, member: Any, /) -> None:
        node = before_write(self)
        set.remove(self, member)
        if node:
            node.deleted(frozenset(member) if isinstance(member, set) else member)

    def discard(self: Any, member: Any, /) -> None:
        if member in self:
            self.remove(member)

    def pop(self: Any) -> Any:
        node = before_write(self)
        member = set.pop(self)
        if node:
            node.deleted(member)
        return member

    def update(self, *others: Any) -> None:
        for other in others:
            for member in other:
                self.add(member)

    def difference_update(self, *others: Any) -> None:
        for other in others:
            for member in list(other):
                self.discard(member)

    def symmetric_difference_update(self: Any, other: Any, /) -> None:
        for member in set(other):
            if member in self:
                self.remove(member)
            else:
                self.add(member)

    def _in_place(self, method: Callable[[Any], None], other: Any) -> Any:
        if not isinstance(other, (set, frozenset)):
            return NotImplemented
        method(other)
        return self

    def __ior__(self, other: Any) -> Any:
        return self._in_place(self.update, other)

    def __isub__(self, other: Any) -> Any:
        return self._in_place(self.difference_update, other)

    def __ixor__(self, other: Any) -> Any:
        return self._in_place(self.symmetric_difference_update, other)

    intersection_update = _wholesale("intersection_update")
    __iand__ = _wholesale("__iand__")


def _subclass(plain: type, writes: type) -> Any:
    # `repr` and error messages show the name.
    return type(plain.__name__, (writes, plain), {"__slots__": (), "_plain": plain})


# The tracked subclass of each plain container.
SUBCLASSES: dict[type, Any] = {
    list: _subclass(list, _List),
    deque: _subclass(deque, _Deque),
    set: _subclass(set, _Set),
    dict: _subclass(dict, _Dict),
    defaultdict: _subclass(defaultdict, _DefaultDict),
    Counter: _subclass(Counter, _Counter),
    OrderedDict: _subclass(OrderedDict, _OrderedDict),
}
TRACKED = frozenset(SUBCLASSES.values())


def tracked_copy(value: Any) -> Any:
    plain: Any = type(value)
    copy = plain.__new__(SUBCLASSES[plain])
    if plain is deque:
        deque.__init__(copy, value, value.maxlen)
    elif plain is defaultdict:
        defaultdict.__init__(copy, value.default_factory, value)
    elif plain is Counter:
        dict.update(copy, value)
    else:
        plain.__init__(copy, value)
    return copy


def _before_attribute(record_id: int, name: Any) -> None:
    # Other attributes aren't saved, so a cache may be filled at any time.
    node: Any = reporting.get(record_id)
    if node is not None and name in getattr(node, "fields", ()):
        before_write(node.value)


class _Attributes(_Dict):
    """The `__dict__` of a record, through which `vars(record).update(…)` writes."""

    __slots__ = ()
    record_id: int

    def __setitem__(self: Any, key: Any, item: Any) -> None:
        _before_attribute(self.record_id, key)
        dict.__setitem__(self, key, item)

    def __delitem__(self: Any, key: Any) -> None:
        _before_attribute(self.record_id, key)
        dict.__delitem__(self, key)

    def popitem(self: Any) -> Any:
        key = next(reversed(self), None)
        return key, self.pop(key)

    def clear(self: Any) -> None:
        for key in list(self):
            del self[key]


_ATTRIBUTES: Any = type("dict", (_Attributes, dict), {"__slots__": ("record_id",), "_plain": dict})


def track_record(record: Any) -> None:
    """Makes an instance of a dataclass report its writes. It keeps its class and its identity."""
    _track_class(record.__class__)
    if type(getattr(record, "__dict__", None)) is dict:
        attributes = dict.__new__(_ATTRIBUTES)
        dict.update(attributes, record.__dict__)
        attributes.record_id = id(record)
        object.__setattr__(record, "__dict__", attributes)


@functools.cache
def _track_class(kind: Any) -> None:
    if _json.is_frozen(kind):
        return
    set_attribute, delete_attribute = kind.__setattr__, kind.__delattr__

    def __setattr__(self: Any, name: str, value: Any) -> None:
        if id(self) in reporting:
            _before_attribute(id(self), name)
        set_attribute(self, name, value)

    def __delattr__(self: Any, name: str) -> None:
        _before_attribute(id(self), name)
        delete_attribute(self, name)

    kind.__setattr__, kind.__delattr__ = __setattr__, __delattr__
