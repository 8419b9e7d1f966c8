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
from typing import Any, Literal, NamedTuple, Union

_SCALARS = {str: "string", int: "integer", float: "number", bool: "boolean", type(None): "null"}
_ARRAYS = (list, tuple, set, frozenset, deque, abc.Sequence, abc.Iterable, abc.Collection)
_OBJECTS = (dict, Counter, defaultdict, abc.Mapping, abc.MutableMapping)
# `int | None` has a type of its own from Python 3.10 on.
_UNIONS = (Union, getattr(types, "UnionType", Union))


class Mismatch(ValueError):
    """A JSON value doesn't fit a type hint."""


class UnknownFields(NamedTuple):
    """The stored fields of a record that its class doesn't have."""

    record: Any
    fields: dict[str, Any]


# By `id` of the record.
Unknown = dict[int, UnknownFields]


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


def encode_scalar(value: Any) -> str:
    """Like `encode`, which takes ten times as long for an integer."""
    return str(value) if type(value) is int else encode(value)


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


@functools.cache
def field_names(record: Any) -> dict[str, int]:
    """Returns the position of each field of a dataclass."""
    return {field.name: at for at, field in enumerate(dataclasses.fields(record))}


def is_instance_of_dataclass(value: Any) -> bool:
    return hasattr(type(value), "__dataclass_fields__")


def is_frozen(kind: Any) -> bool:
    return hasattr(kind, "__dataclass_params__") and kind.__dataclass_params__.frozen


def _is_record(kind: Any) -> bool:
    return dataclasses.is_dataclass(kind) or hasattr(kind, "__required_keys__")


def _split(hint: Any) -> tuple[Any, tuple[Any, ...]]:
    """Splits `list[int]` into `list` and `(int,)`, and looks through aliases and `NewType`."""
    # Each change to the state comes here several times, mostly with these two forms.
    if type(hint) is type:
        return hint, ()
    if type(hint) is types.GenericAlias and type(hint.__origin__) is type:
        return hint.__origin__, hint.__args__

    for attribute in ("__supertype__", "__value__"):
        hint = getattr(hint, attribute, hint)
    if hint is None:
        return type(None), ()
    if isinstance(hint, enum.EnumMeta):
        return Literal, tuple(hint)
    return typing.get_origin(hint) or hint, typing.get_args(hint)


def _split_for(hint: Any, container: Any) -> tuple[Any, tuple[Any, ...]]:
    """Like `_split`, but picks the alternative of a union that applies to `container`."""
    kind, arguments = _split(hint)
    if kind not in _UNIONS:
        return kind, arguments
    if type(container) in arguments:
        return type(container), ()

    is_object = isinstance(container, dict) or is_instance_of_dataclass(container)
    fitting = [one for one in arguments if _has_shape(one, dict if is_object else list)]
    return _split(fitting[0]) if len(fitting) == 1 else (Any, ())


def _has_shape(hint: Any, shape: type) -> bool:
    """Tells whether JSON holds the type `hint` as a `list` or as a `dict`."""
    kind = _split(hint)[0]
    if shape is list:
        return kind in _ARRAYS
    return shape is dict and (kind in _OBJECTS or _is_record(kind))


def item_hint(hint: Any, container: Any, key: Any) -> Any:
    """Returns the type that `decode` gives to the item at `key` of a container of type `hint`."""
    kind, arguments = _split_for(hint, container)
    if isinstance(container, dict) or is_instance_of_dataclass(container):
        if kind in _OBJECTS:
            return arguments[1] if len(arguments) > 1 else Any
        return field_hints(kind).get(key, Any) if _is_record(kind) else Any

    if kind not in _ARRAYS or not arguments:
        return Any
    if kind is tuple and ... not in arguments:
        return arguments[key] if len(arguments) == len(container) else Any
    return arguments[0]


def means_set(hint: Any, container: Any) -> bool:
    return _split_for(hint, container)[0] in (set, frozenset)


def means_dataclass(hint: Any, container: Any) -> bool:
    return dataclasses.is_dataclass(_split_for(hint, container)[0])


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


def decode(
    value: Any, hint: Any, path: str, strict: bool = True, unknown: Unknown | None = None
) -> Any:
    """Converts JSON to the type `hint`. `path` names the value in the error, a `Mismatch`.

    Python doesn't enforce hints, so what a program has stored itself may not fit them. Without
    `strict`, such a part comes back as it is. With `unknown`, the value is a stored state, which
    another version may have written: the fields that a dataclass doesn't have are collected there.
    """
    if hint is Any or hint is object or type(value) is hint:
        return value

    kind, arguments = _split(hint)
    if kind in _UNIONS:
        return _decode_union(value, hint, path, strict, unknown)
    if kind in _ARRAYS and isinstance(value, list):
        return _decode_array(value, hint, path, strict, unknown)
    if kind in _OBJECTS and isinstance(value, dict):
        return _decode_object(value, hint, path, strict, unknown)
    if _is_record(kind) and isinstance(value, dict):
        return _decode_record(value, kind, path, strict, unknown)

    if kind is Literal:
        for choice in arguments:
            if encode(choice) == encode(value):
                return choice
    if type(value) is kind or (kind is float and type(value) is int) or not strict:
        return value
    if kind is int and type(value) is float and value.is_integer():
        return int(value)
    raise _mismatch(value, hint, path)


def _decode_union(value: Any, hint: Any, path: str, strict: bool, unknown: Unknown | None) -> Any:
    alternatives = _split(hint)[1]
    for alternative in alternatives:
        try:
            return decode(value, alternative, path)
        except Mismatch:
            continue

    if strict:
        raise _mismatch(value, hint, path)

    fitting = [one for one in alternatives if _has_shape(one, type(value))]
    if not fitting:
        return value
    closest = min(fitting, key=lambda alternative: _count_other_fields(value, alternative))
    return decode(value, closest, path, strict, unknown)


def _count_other_fields(value: Any, hint: Any) -> int:
    kind = _split(hint)[0]
    return len(value.keys() ^ field_hints(kind).keys()) if _is_record(kind) else 0


def _decode_array(
    value: list[Any], hint: Any, path: str, strict: bool, unknown: Unknown | None
) -> Any:
    kind, hints = _split(hint)
    if kind is not tuple or not hints or ... in hints:
        hints = (hints[:1] or (Any,)) * len(value)
    if len(hints) != len(value):
        if strict:
            raise _mismatch(value, hint, path)
        return tuple(value)

    items = [
        decode(item, hints[at], f"{path}[{at}]", strict, unknown) for at, item in enumerate(value)
    ]
    return items if isinstance(items, kind) else kind(items)


def _decode_object(
    value: dict[str, Any], hint: Any, path: str, strict: bool, unknown: Unknown | None
) -> Any:
    kind, arguments = _split(hint)
    key_hint, value_hint = (*arguments, Any, Any)[:2]
    has_integer_keys = _split(key_hint)[0] is int

    items = {}
    for text, item in value.items():
        # JSON has turned each key into text.
        key = int(text) if has_integer_keys and text.removeprefix("-").isdecimal() else text
        key = decode(key, key_hint, f"each key of {path}", strict)
        items[key] = decode(item, value_hint, f"{path}[{key!r}]", strict, unknown)
    return Counter(items) if kind is Counter else items


def _decode_record(
    value: dict[str, Any], kind: Any, path: str, strict: bool, unknown: Unknown | None
) -> Any:
    hints = field_hints(kind)
    fields = {
        name: decode(item, hints.get(name, Any), f"{path}.{name}", strict, unknown)
        for name, item in value.items()
    }
    if strict and (missing := set(getattr(kind, "__required_keys__", ())) - fields.keys()):
        raise Mismatch(f"{path} lacks the field {min(missing)}")

    if unknown is None or not dataclasses.is_dataclass(kind):
        return _construct(kind, fields, path)

    others = {name: fields.pop(name) for name in value if name not in hints}
    record = _reconstruct(kind, fields, path)
    if others:
        unknown[id(record)] = UnknownFields(record, others)
    return record


def _construct(kind: Any, fields: dict[str, Any], path: str) -> Any:
    # The constructor doesn't take a field with `init=False`.
    declared = getattr(kind, "__dataclass_fields__", {})
    later = [name for name in fields if name in declared and not declared[name].init]
    try:
        record = kind(**{name: item for name, item in fields.items() if name not in later})
    except TypeError as error:
        raise Mismatch(f"{path} is no {kind.__name__}: {error}") from None

    for name in later:
        object.__setattr__(record, name, fields[name])
    return record


def _reconstruct(kind: Any, fields: dict[str, Any], path: str) -> Any:
    """Like `_construct`, but also returns a record that its `__post_init__` would refuse.

    An assignment to a field doesn't run that check, so a block may have saved such a record.
    """
    try:
        return _construct(kind, fields, path)
    except Exception:
        if len(fields) != len(field_names(kind)):
            raise

    record = object.__new__(kind)
    for name, item in fields.items():
        object.__setattr__(record, name, item)
    return record


def _mismatch(value: Any, hint: Any, path: str) -> Mismatch:
    return Mismatch(f"{path} must be {_name(hint)}, not {reprlib.repr(value)}")


def _name(hint: Any) -> str:
    kind, arguments = _split(hint)
    if kind is Literal:
        return f"one of {encode(arguments)}"
    return str(hint).replace("typing.", "") if arguments else getattr(kind, "__name__", str(hint))
