"""JSON values that all computers share."""

from __future__ import annotations

import copy
import json
from typing import Any, Callable, Generic, TypeVar, cast

from . import _json
from ._calls import request
from ._errors import Error, is_rejection
from ._lock import Lease, held
from ._threads import forbid_blocking, in_thread

T = TypeVar("T")


class Variable(Generic[T]):
    """A value of up to 64 KiB, which reads as `default` until it is set.

    A write returns once a majority of the voting computers has stored it, and every later read
    sees it. All methods raise `Error` without such a majority.
    """

    def __init__(self, name: str, default: T) -> None:
        self.name = name
        self._default = default

    def get(self) -> T:
        """Returns a copy of the value."""
        forbid_blocking("await variable.aget()")
        return self._read()[0]

    def set(self, value: T, *, lease: Lease | None = None) -> None:
        """Writes the value. Under a lock that is lost, it writes nothing and raises `LockLost`.

        Give `lease` in a thread of your own, or to choose among several locks that you hold.
        """
        forbid_blocking("await variable.aset(…)")
        self._write(value, lease)

    def update(self, change: Callable[[T], T], *, lease: Lease | None = None) -> T:
        """Replaces the value with `change(value)`, and returns that. This needs no lock.

        `change` runs again if someone else has written in between (compare-and-set).
        """
        forbid_blocking("await variable.aupdate(…)")
        while True:
            old, version = self._read()
            new = change(old)
            try:
                self._write(new, lease, expected=version)
                return new
            except Error as error:
                if not is_rejection(error, "version_conflict"):
                    raise

    async def aget(self) -> T:
        """Like `get`, for `async` code."""
        return await in_thread(self.get)

    async def aset(self, value: T, *, lease: Lease | None = None) -> None:
        """Like `set`, for `async` code."""
        await in_thread(lambda: self.set(value, lease=lease))

    async def aupdate(self, change: Callable[[T], T], *, lease: Lease | None = None) -> T:
        """Like `update`, for `async` code."""
        return await in_thread(lambda: self.update(change, lease=lease))

    def _read(self) -> tuple[T, int]:
        """Returns the value and its version."""
        found = request("variable.get", variable=self.name)["found"]
        if found is None:
            return copy.deepcopy(self._default), 0

        try:
            value = json.loads(found["value"])
        except (TypeError, ValueError):
            message = f"The variable {self.name} holds {found['value']!r:.80}, which isn't JSON."
            raise Error(message, "bad_value") from None

        return cast(T, _json.decode(value, self._hint(), self.name, strict=False)), found["version"]

    def _hint(self) -> Any:
        """Returns the `T` of `Variable[T](…)`, or else the type of the default."""
        alias = getattr(self, "__orig_class__", None)
        return alias.__args__[0] if alias else type(self._default)

    def _write(self, value: T, lease: Lease | None, **options: Any) -> None:
        # A write has room for one token, and only the caller knows which lock guards this variable.
        if lease is None and (leases := held.get()):
            if len(leases) > 1:
                raise RuntimeError(
                    f"you hold several locks: say with lease=… which guards {self.name}"
                )
            lease = leases[0]
        if lease:
            lease.check()
            options["fence"] = lease._fence

        try:
            request("variable.set", variable=self.name, value=_json.encode(value), **options)
        except Error as error:
            if lease and is_rejection(error, "fenced"):
                raise lease._lose() from None
            raise
