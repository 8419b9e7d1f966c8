"""Locks across computers: leases with fencing tokens.

A program can't know that it still holds a lease, because it may freeze right after looking. So each
write carries the token, and the cluster refuses an outdated one (Burrows, "The Chubby lock service
for loosely-coupled distributed systems", 2006, section 2.4).
"""

from __future__ import annotations

import os
import sys
import threading
import time
from contextvars import ContextVar
from typing import Any

from . import _connection
from ._errors import Error, LockLost, LockTimeout, is_rejection
from ._threads import forbid_blocking, in_thread, spawn, wait_for

# With four renewals in each lease, two in a row can fail without harm.
RENEWALS_PER_LEASE = 4

# Leases of the `with` blocks around the running code, outermost first.
held: ContextVar[tuple[Lease, ...]] = ContextVar("held", default=())


def lock(name: str, *, lease: float = 10, wait: float = 20) -> Lock:
    """Returns the lock of this name, for `with` or `async with`.

    Entering raises `LockTimeout` after `wait` seconds. The lock renews itself, and expires `lease`
    seconds after its holder has died or frozen. From then on, each write or call in the block
    raises `LockLost`, and so does its end.
    """
    return Lock(name, lease, wait)


def check_held() -> None:
    """Raises `LockLost` if the running code has lost one of its locks."""
    for lease in held.get():
        # A task that was created in a block may outlive it, and can still call others.
        if not lease._is_released.is_set():
            lease.check()


class Lock:
    """See `lock`. Threads and tasks may share one object, and exclude each other too."""

    def __init__(self, name: str, lease: float, wait: float) -> None:
        self.name = name
        self._lease = lease
        self._wait = wait

    def __enter__(self) -> Lease:
        forbid_blocking("async with covey.lock(…)")
        return _push(self._acquire())

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        _pop(self.name)._leave(error)

    async def __aenter__(self) -> Lease:
        attempt = spawn(self._acquire)
        try:
            return _push(await wait_for(attempt))
        except BaseException:
            # If the task was cancelled, the lock still arrives, and would be renewed for ever.
            spawn(lambda: attempt.result()._leave(None))
            raise

    async def __aexit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        lease = _pop(self.name)
        await in_thread(lambda: lease._leave(error))

    def _acquire(self) -> Lease:
        if any(lease.name == self.name for lease in _unreleased()):
            raise RuntimeError(f"this code already holds the lock {self.name}")

        params = {
            "lock": {"kind": "lock", "name": self.name},
            # Requests of one session count as one holder.
            "session": os.urandom(8).hex(),
            "lease_ms": round(self._lease * 1_000),
            "wait_ms": round(self._wait * 1_000),
        }
        asked_at = _now()
        try:
            token = _connection.current().request("lease.acquire", params)["token"]
        except Error as error:
            if is_rejection(error, "held"):
                message = f"The lock {self.name} wasn't free within {self._wait:g} s. {error}"
                raise LockTimeout(message, "lock_timeout", error.details) from None
            raise

        return Lease(self.name, token, self._lease, asked_at)


class Lease:
    """One turn at a lock, as in `with covey.lock("seats") as lease`."""

    name: str
    token: int
    """Fencing token, higher than all earlier ones. Give it to your own database with each write."""

    def __init__(self, name: str, token: int, duration: float, asked_at: float) -> None:
        self.name = name
        self.token = token
        self._fence: dict[str, Any] = {"lock": {"kind": "lock", "name": name}, "token": token}
        self._connection = _connection.current()
        self._duration = duration
        self._is_lost = False
        self._is_released = threading.Event()

        # All we know is that the lease began after we asked, which says little after a long wait.
        self._valid_until = asked_at + duration
        if _now() - asked_at > duration / RENEWALS_PER_LEASE:
            self._renew()
        self.check()

        threading.Thread(target=self._keep_renewing, daemon=True).start()

    def check(self) -> None:
        """Raises `LockLost` unless the lock is still held, as far as this program can know."""
        if self._is_released.is_set():
            raise LockLost(f"The block that held the lock {self.name} has ended.", "lock_lost")
        if self._is_lost or _now() >= self._valid_until:
            raise self._lose()

    def _lose(self) -> LockLost:
        self._is_lost = True
        return LockLost(f"The lock {self.name} has expired or was revoked.", "lock_lost")

    def _keep_renewing(self) -> None:
        while not self._is_released.wait(self._duration / RENEWALS_PER_LEASE) and not self._is_lost:
            self._renew()

    def _renew(self) -> None:
        asked_at = _now()
        if self._try("lease.renew"):
            self._valid_until = asked_at + self._duration

    def _leave(self, error: BaseException | None) -> None:
        """Releases the lock at the end of a block, whose own `error` takes precedence."""
        is_known_lost, is_overdue = self._is_lost, _now() >= self._valid_until
        self._is_released.set()

        # A successful release proves that the lock was held all along.
        is_in_doubt = not self._try("lease.release") and (self._is_lost or is_overdue)
        if error is None and (is_known_lost or is_in_doubt):
            raise self._lose()

    def _try(self, command: str) -> bool:
        """Tells whether `command` has succeeded. Without an answer, the lease just runs out."""
        try:
            self._connection.request(command, self._fence)
        except Error as error:
            if is_rejection(error, "fenced"):
                self._is_lost = True
            return False
        return True


def _unreleased() -> list[Lease]:
    return [lease for lease in held.get() if not lease._is_released.is_set()]


def _push(lease: Lease) -> Lease:
    held.set((*_unreleased(), lease))
    return lease


def _pop(name: str) -> Lease:
    leases = {lease.name: lease for lease in held.get()}
    lease = leases.pop(name)
    held.set(tuple(leases.values()))
    return lease


def _now() -> float:
    """Reads a clock that keeps running while a laptop sleeps."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC)
    return time.monotonic()
