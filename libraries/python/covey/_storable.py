"""The JSON form of values in the state, and the check that Covey can keep them."""

from __future__ import annotations

import enum
import json
import math
from collections import deque
from typing import TYPE_CHECKING, Any

from . import _json

if TYPE_CHECKING:
    from ._nodes import Node
    from ._tree import Tree

# Levels of arrays and objects that Covey accepts, including the state itself.
MAX_DEPTH = 100
# Stands for an item that doesn't exist.
ABSENT: Any = object()


def member_name(key: Any) -> str:
    """Returns the text that JSON makes of a dictionary's key."""
    if isinstance(key, str):
        return str.__str__(key)
    if type(key) is int:
        return str(key)
    if key is None or isinstance(key, (int, float)):
        return json.dumps(key, allow_nan=False)
    raise TypeError(f"a key of type {type(key).__name__} can't be saved as JSON")


class Converter:
    """Turns values into what `json` encodes, or raises `TypeError` or `ValueError`."""

    def __init__(self, tree: Tree) -> None:
        self._tree = tree
        # The written nodes that it has come across, which are therefore still in the state.
        self.seen: set[Node] = set()
        self.has_unknown_fields = False

    def convert(self, value: Any, depth: int) -> Any:
        """Converts a value that has `depth` arrays and objects around it."""
        if value is None or isinstance(value, (str, int)):
            return value
        if isinstance(value, float):
            if not math.isfinite(value):
                raise ValueError(f"JSON can't hold the number {value}")
            return value
        if isinstance(value, enum.Enum):
            return self.convert(value.value, depth)

        if depth >= MAX_DEPTH:
            raise ValueError(f"a value contains itself, or has over {MAX_DEPTH} levels of nesting")
        node: Any = self._tree.node_of(value)
        if node is not None and node.is_dirty:
            self.seen.add(node)

        if isinstance(value, dict):
            return self._convert_dict(value, depth + 1)
        if isinstance(value, set) and node is not None:
            value = node.members()
        if isinstance(value, (list, tuple, set, frozenset, deque)):
            return [self.convert(item, depth + 1) for item in value]
        if _json.is_instance_of_dataclass(value):
            return self._convert_record(value, depth + 1)
        if value is ABSENT:
            raise TypeError("a field was deleted")
        raise TypeError(f"a value of type {type(value).__name__} can't be saved as JSON")

    def _convert_dict(self, value: dict[Any, Any], depth: int) -> dict[str, Any]:
        members = {member_name(key): self.convert(item, depth) for key, item in value.items()}
        if len(members) != len(value):
            raise ValueError("two keys of a dictionary are the same text in JSON")
        return members

    def _convert_record(self, value: Any, depth: int) -> dict[str, Any]:
        names = _json.field_names(value.__class__)
        members = {name: self.convert(getattr(value, name), depth) for name in names}
        if unknown := self._tree.unknown.get(id(value)):
            self.has_unknown_fields = True
            members.update(self._convert_dict(unknown.fields, depth))
        return members
