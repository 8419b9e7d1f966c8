"""Functions of the user, with the conversion of their arguments and results."""

from __future__ import annotations

import inspect
import typing
from contextlib import suppress
from typing import Any, Callable

from . import _json
from ._errors import INVALID_PARAMS, BadCall


class Handler:
    """A function of one argument: what `read` makes of the parameters. `write` makes the answer."""

    def __init__(
        self,
        function: Callable[..., Any],
        read: Callable[[Any], Any] = lambda params: params,
        write: Callable[[Any, Any], Any] = lambda params, result: result,
    ) -> None:
        self.function = function
        self.is_async = inspect.iscoroutinefunction(inspect.unwrap(function))
        self.is_async |= inspect.iscoroutinefunction(function)
        self.write = write
        self._read = read

    def start(self, params: Any) -> Any:
        """Calls the function, and returns its result or its coroutine."""
        return self.function(self._read(params))


class Subscription(Handler):
    """A function that gets the body of a message, converted to the type of its parameter."""

    def __init__(self, function: Callable[..., Any]) -> None:
        name = next(iter(inspect.signature(function).parameters), "")
        if not name:
            raise TypeError(f"{function.__name__}() needs a parameter for the message")

        hint = typing.get_type_hints(function).get(name, Any)
        _json.schema(hint)
        super().__init__(function, lambda params: _json.decode(params["body"], hint, name))


class Method(Handler):
    """A function whose arguments come from a caller, and are checked against its type hints."""

    def __init__(self, name: str, function: Callable[..., Any]) -> None:
        super().__init__(function)
        self._name = name
        self._signature = inspect.signature(function)
        self._hints = typing.get_type_hints(function)
        self._hints.pop("return", None)

        properties, required = {}, []
        for key, parameter in self._signature.parameters.items():
            hint = self._hints.get(key, Any)
            if parameter.kind is parameter.VAR_POSITIONAL:
                self._hints[key] = list.__class_getitem__(hint)
            elif parameter.kind is parameter.VAR_KEYWORD:
                self._hints[key] = dict.__class_getitem__((str, hint))
            else:
                properties[key] = self._describe(parameter, hint)
                if parameter.default is parameter.empty:
                    required.append(key)

        # What the window needs to show a form for the method.
        self.description = {
            "name": name,
            "description": " ".join((inspect.getdoc(function) or "").partition("\n\n")[0].split()),
            "params": {"type": "object", "properties": properties, "required": required},
        }

    def _describe(self, parameter: inspect.Parameter, hint: Any) -> dict[str, Any]:
        try:
            schema = _json.schema(hint)
        except TypeError as error:
            raise TypeError(f"parameter {parameter.name} of {self._name}(): {error}") from None

        # A default that is missing, or isn't JSON, is left out.
        with suppress(TypeError, ValueError):
            schema["default"] = _json.plain(parameter.default)
        return schema

    def start(self, params: Any) -> Any:
        try:
            if params is None or isinstance(params, dict):
                bound = self._signature.bind(**params or {})
            else:
                bound = self._signature.bind(*params if isinstance(params, list) else [params])

            for name, value in bound.arguments.items():
                value = list(value) if type(value) is tuple else value
                bound.arguments[name] = _json.decode(value, self._hints.get(name, Any), name)
        except (TypeError, ValueError) as error:
            usage = f"{self._name}({', '.join(self._signature.parameters)})"
            raise BadCall(INVALID_PARAMS, f"wrong arguments for {usage}: {error}") from None

        return self.function(*bound.args, **bound.kwargs)
