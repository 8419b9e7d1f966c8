"""Conversion between JSON and typed Python values, guided by type hints."""

from __future__ import annotations

import dataclasses
import enum
import functools
import json
import reprlib
import types
import typing
from collections import Counter, abc, defaultdict, deque
from typing import Any, Literal, Union

_SCALARS = {str: "string", int: "integer", float: "number", bool: "boolean", type(None): "null"}
_ARRAYS = (list, tuple, set, frozenset, deque, abc.Sequence, abc.Iterable, abc.Collection)
_OBJECTS = (dict, Counter, defaultdict, abc.Mapping, abc.MutableMapping)
# `int | None` has a type of its own from Python 3.10 on.
_UNIONS = (Union, getattr(types, "UnionType", Union))


class Mismatch(ValueError):
    """A JSON value doesn't fit a type hint."""


def _to_plain(value: Any) -> Any:
    if dataclasses.is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in dataclasses.fields(value)}
    if isinstance(value, enum.Enum):
        return value.value
    if isinstance(value, (set, frozenset, deque)):
        return list(value)
    raise TypeError(f"a value of type {type(value).__name__} can't be sent as JSON")


encode = json.JSONEncoder(
    ensure_ascii=False, allow_nan=False, separators=(",", ":"), default=_to_plain
).encode


def plain(value: Any) -> Any:
    """Returns a copy of `value`, as its receiver would see it."""
    return json.loads(encode(value))


@functools.cache
def field_hints(record: Any) -> dict[str, Any]:
    """Returns the type of each field of a dataclass or `TypedDict`."""
    hints = typing.get_type_hints(record)
    if dataclasses.is_dataclass(record):
        return {field.name: hints[field.name] for field in dataclasses.fields(record)}
    return hints


def _is_record(kind: Any) -> bool:
    return dataclasses.is_dataclass(kind) or hasattr(kind, "__required_keys__")


def _split(hint: Any) -> tuple[Any, tuple[Any, ...]]:
    """Splits `list[int]` into `list` and `(int,)`, and looks through aliases and `NewType`."""
    for attribute in ("__supertype__", "__value__"):
        hint = getattr(hint, attribute, hint)
    if hint is None:
        return type(None), ()
    if isinstance(hint, enum.EnumMeta):
        return Literal, tuple(hint)
    return typing.get_origin(hint) or hint, typing.get_args(hint)


def schema(hint: Any, enclosing: tuple[Any, ...] = ()) -> dict[str, Any]:
    """Returns the JSON Schema of a type, or raises `TypeError` if JSON can't hold that type."""
    kind, arguments = _split(hint)
    # A type that contains itself is described only once.
    if kind in (Any, object, ...) or hint in enclosing:
        return {}
    if kind in _SCALARS:
        return {"type": _SCALARS[kind]}
    if kind is Literal:
        return {"enum": plain(arguments)}

    enclosing = (*enclosing, hint)
    if _is_record(kind):
        fields = {name: schema(part, enclosing) for name, part in field_hints(kind).items()}
        return {"type": "object", "properties": fields}

    parts = [schema(argument, enclosing) for argument in arguments]
    if kind in _UNIONS:
        return {"anyOf": parts}
    if kind in _ARRAYS:
        return {"type": "array", "items": parts[0] if len(parts) == 1 else {}}
    if kind in _OBJECTS and (not arguments or _split(arguments[0])[0] in (str, int, Any)):
        return {"type": "object"}
    raise TypeError(f"JSON can't hold the type {_name(hint)}")


def decode(value: Any, hint: Any, path: str, strict: bool = True) -> Any:
    """Converts JSON to the type `hint`. `path` names the value in the error, a `Mismatch`.

    Python doesn't enforce hints, so what a program has stored itself may not fit them. Without
    `strict`, such a part comes back as it is.
    """
    if hint is Any or hint is object or type(value) is hint:
        return value

    kind, arguments = _split(hint)
    if kind in _UNIONS:
        return _decode_union(value, hint, path, strict)
    if kind in _ARRAYS and isinstance(value, list):
        return _decode_array(value, hint, path, strict)
    if kind in _OBJECTS and isinstance(value, dict):
        return _decode_object(value, hint, path, strict)
    if _is_record(kind) and isinstance(value, dict):
        return _decode_record(value, kind, path, strict)

    if kind is Literal:
        for choice in arguments:
            if encode(choice) == encode(value):
                return choice
    if type(value) is kind or (kind is float and type(value) is int) or not strict:
        return value
    if kind is int and type(value) is float and value.is_integer():
        return int(value)
    raise _mismatch(value, hint, path)


def _decode_union(value: Any, hint: Any, path: str, strict: bool) -> Any:
    alternatives = _split(hint)[1]
    for alternative in alternatives:
        try:
            return decode(value, alternative, path)
        except Mismatch:
            continue

    if strict:
        raise _mismatch(value, hint, path)
    return decode(value, alternatives[0], path, strict)


def _decode_array(value: list[Any], hint: Any, path: str, strict: bool) -> Any:
    kind, hints = _split(hint)
    if kind is not tuple or not hints or ... in hints:
        hints = (hints[:1] or (Any,)) * len(value)
    if len(hints) != len(value):
        if strict:
            raise _mismatch(value, hint, path)
        return tuple(value)

    items = [decode(item, hints[at], f"{path}[{at}]", strict) for at, item in enumerate(value)]
    return items if isinstance(items, kind) else kind(items)


def _decode_object(value: dict[str, Any], hint: Any, path: str, strict: bool) -> Any:
    kind, arguments = _split(hint)
    key_hint, item_hint = (*arguments, Any, Any)[:2]
    has_integer_keys = _split(key_hint)[0] is int

    items = {}
    for text, item in value.items():
        # JSON has turned each key into text.
        key = int(text) if has_integer_keys and text.removeprefix("-").isdecimal() else text
        key = decode(key, key_hint, f"each key of {path}", strict)
        items[key] = decode(item, item_hint, f"{path}[{key!r}]", strict)
    return Counter(items) if kind is Counter else items


def _decode_record(value: dict[str, Any], kind: Any, path: str, strict: bool) -> Any:
    hints = field_hints(kind)
    fields = {
        name: decode(item, hints.get(name, Any), f"{path}.{name}", strict)
        for name, item in value.items()
    }
    if strict and (missing := set(getattr(kind, "__required_keys__", ())) - fields.keys()):
        raise Mismatch(f"{path} lacks the field {min(missing)}")

    # The constructor doesn't take a field with `init=False`.
    declared = getattr(kind, "__dataclass_fields__", {})
    later = {
        name: fields.pop(name) for name in value if name in declared and not declared[name].init
    }
    try:
        record = kind(**fields)
    except TypeError as error:
        raise Mismatch(f"{path} is no {kind.__name__}: {error}") from None

    for name, item in later.items():
        object.__setattr__(record, name, item)
    return record


def _mismatch(value: Any, hint: Any, path: str) -> Mismatch:
    return Mismatch(f"{path} must be {_name(hint)}, not {reprlib.repr(value)}")


def _name(hint: Any) -> str:
    kind, arguments = _split(hint)
    if kind is Literal:
        return f"one of {encode(arguments)}"
    return str(hint).replace("typing.", "") if arguments else getattr(kind, "__name__", str(hint))
