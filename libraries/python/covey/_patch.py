"""The JSON Patch (RFC 6902) for the changes of one block.

Each written node is edited at the path that it had before the block, the deepest first, so that no
edit moves the target of a later one. A node that has lost such a path needs no edit there: it has
left the state, or its new parent writes it as a whole.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, NamedTuple

from . import _json
from ._nodes import Node
from ._storable import Converter

if TYPE_CHECKING:
    from ._tree import Tree


class _Path(NamedTuple):
    pointer: str
    depth: int
    hint: Any


class _Operation(NamedTuple):
    depth: int
    pointer: str
    text: str


def pointer_to(name: str) -> str:
    return "/" + name.replace("~", "~0").replace("/", "~1")


class Patch:
    """Raises if a change can't be saved. Alters no value, and nothing that a node has saved."""

    def __init__(self, tree: Tree) -> None:
        self._tree = tree
        self._converter = Converter(tree)
        self._paths: dict[Node, list[_Path]] = {tree.root: [_Path("", 0, type(tree.root.value))]}
        self._operations: list[_Operation] = []

        for node in tree.dirty:
            node.plan()
        for node in tree.dirty:
            for path in self._paths_of(node):
                self._edit(node, path)

    def is_empty(self) -> bool:
        return not self._operations

    def remains(self, node: Node) -> bool:
        """Tells whether a written node is still part of the state."""
        return bool(self._paths[node]) or node in self._converter.seen

    def rewrite_field(self, name: str) -> None:
        """Sets a field of the state as a whole, in place of any edits within it."""
        pointer = pointer_to(name)
        self._operations = [
            one for one in self._operations if not f"{one.pointer}/".startswith(f"{pointer}/")
        ]
        item = self._converter.convert(getattr(self._tree.root.value, name), 1)
        self._append(0, "add", pointer, _json.encode(item))

    def encode(self) -> bytes:
        # The sort is stable, so the edits of one node keep their order.
        self._operations.sort(key=lambda operation: -operation.depth)
        return f"[{','.join([operation.text for operation in self._operations])}]".encode()

    def _paths_of(self, node: Node) -> list[_Path]:
        if node in self._paths:
            return self._paths[node]

        paths = self._paths[node] = []
        for (parent, place), count in node.places().items():
            for key in parent.find(node, place, count):
                if parent.is_dirty and not parent.keeps(key):
                    continue
                for pointer, depth, hint in self._paths_of(parent):
                    hint = _json.item_hint(hint, parent.value, key)
                    paths.append(_Path(pointer + pointer_to(parent.name(key)), depth + 1, hint))
        return paths

    def _edit(self, node: Node, path: _Path) -> None:
        edits = node.edits()
        if edits is None:
            text, _ = self._encode_item(node.value, path)
            return self._append(path.depth, "replace", path.pointer, text)

        for operation, key, item in edits:
            pointer = path.pointer + pointer_to(str(key))
            if operation == "remove":
                self._append(path.depth, operation, pointer, None)
                # A dictionary in the place of a dataclass may have lost a required field.
                if isinstance(node.value, dict) and _json.means_dataclass(path.hint, node.value):
                    self._encode_item(node.value, path)
            else:
                text = self._encode_member(node, path, key, item)
                self._append(path.depth, operation, pointer, text)

    def _encode_member(self, node: Node, path: _Path, key: Any, item: Any) -> str:
        # Text and numbers come back as they are, whatever the hint.
        if item is None or isinstance(item, (str, int, float)):
            return _json.encode_scalar(self._converter.convert(item, 0))

        hint = _json.item_hint(path.hint, node.value, key)
        pointer = path.pointer + pointer_to(str(key))
        text, restored = self._encode_item(item, _Path(pointer, path.depth + 1, hint))
        if _json.means_set(path.hint, node.value):
            hash(restored)
        return text

    def _encode_item(self, item: Any, path: _Path) -> tuple[str, Any]:
        """Returns the JSON of an item, and what the next instance would make of it."""
        self._converter.has_unknown_fields = False
        plain = self._converter.convert(item, path.depth)
        text = _json.encode(plain)

        unknown: _json.Unknown | None = {} if self._converter.has_unknown_fields else None
        return text, _json.decode(plain, path.hint, path.pointer, False, unknown)

    def _append(self, depth: int, operation: str, pointer: str, value: str | None) -> None:
        start = f'{{"op":"{operation}","path":{_json.encode(pointer)}'
        text = f"{start}}}" if value is None else f'{start},"value":{value}}}'
        self._operations.append(_Operation(depth, pointer, text))
