"""Makes `heapq` report its writes to lists in the state.

Its C functions change a list without calling the list's methods. Noticing that afterwards would
take a comparison of every list after every block. So each function is replaced by one that gives
the lists of the state to heapq's own Python implementation, and all other lists to the original.
"""

from __future__ import annotations

import builtins
import functools
import heapq
import importlib.util
import sys
from types import BuiltinFunctionType, ModuleType
from typing import Any

from ._nodes import reporting


class _Function:
    """No plain function, because that would turn into a method as the attribute of a class."""

    def __init__(self, original: Any) -> None:
        self._original = original
        functools.update_wrapper(self, original)

    def __call__(self, heap: Any, /, *args: Any) -> Any:
        if id(heap) in reporting:
            return getattr(_python_heapq(), self._original.__name__)(heap, *args)
        return self._original(heap, *args)

    def __reduce__(self) -> Any:
        return self._original.__reduce__()


@functools.cache
def track_heaps() -> None:
    """Replaces the functions in every module, also after `from heapq import heappush`."""
    replacements = {
        id(function): _Function(function)
        for function in vars(heapq).values()
        if isinstance(function, BuiltinFunctionType) and function.__module__ == "_heapq"
    }
    for module in list(sys.modules.values()):
        if not issubclass(type(module), ModuleType):
            continue

        # A lazy module would load if we asked it for an attribute.
        names = object.__getattribute__(module, "__dict__")
        for name, value in list(names.items()):
            if id(value) in replacements:
                names[name] = replacements[id(value)]


@functools.cache
def _python_heapq() -> ModuleType:
    """Loads `heapq` once more, as if its accelerator were missing."""

    def import_module(name: str, *args: Any) -> Any:
        if name == "_heapq":
            raise ImportError(name)
        return builtins.__import__(name, *args)

    spec: Any = heapq.__spec__
    module = importlib.util.module_from_spec(spec)
    vars(module)["__builtins__"] = {**vars(builtins), "__import__": import_module}
    spec.loader.exec_module(module)
    return module
