"""Bridges between threads and `asyncio`.

`asyncio` is imported on first use, because it doubles the time that a small agent needs to start.
"""

from __future__ import annotations

import contextvars
import threading
from collections import deque
from concurrent.futures import Future
from typing import TYPE_CHECKING, Callable, TypeVar

if TYPE_CHECKING:
    from asyncio import AbstractEventLoop

T = TypeVar("T")

_loop: AbstractEventLoop | None = None
_loop_thread: threading.Thread | None = None
_loop_mutex = threading.Lock()
_posted: deque[Callable[[], object]] = deque()
_is_waking = False


def event_loop() -> AbstractEventLoop:
    """Returns the loop on which all `async` handlers run."""
    global _loop, _loop_thread
    with _loop_mutex:
        if _loop is None:
            import asyncio

            _loop = asyncio.new_event_loop()
            _loop_thread = threading.Thread(target=_loop.run_forever, daemon=True)
            _loop_thread.start()
        return _loop


def is_on_loop() -> bool:
    return threading.current_thread() is _loop_thread


def post(work: Callable[[], object]) -> None:
    """Runs `work` on the event loop. Waking that costs a system call, which a burst shares."""
    global _is_waking
    _posted.append(work)
    if not _is_waking:
        _is_waking = True
        # In a test, the caller runs in this process, and a handler must not inherit its locks.
        event_loop().call_soon_threadsafe(_run_posted, context=contextvars.Context())


def _run_posted() -> None:
    global _is_waking
    # Whatever is posted after this line wakes the loop again.
    _is_waking = False
    while _posted:
        _posted.popleft()()


def forbid_blocking(alternative: str) -> None:
    """Raises in an `async` handler, where waiting would hold up all the others."""
    if is_on_loop():
        raise RuntimeError(f"in an async function, write `{alternative}`")


def spawn(work: Callable[[], T]) -> Future[T]:
    """Runs `work` on a new thread, with the caller's context variables.

    A pool could fill up with threads that wait for a lock, whose holder then finds none.
    """
    future: Future[T] = Future()
    future.set_running_or_notify_cancel()

    def run() -> None:
        try:
            future.set_result(work())
        except BaseException as error:
            future.set_exception(error)

    threading.Thread(target=contextvars.copy_context().run, args=[run], daemon=True).start()
    return future


async def wait_for(future: Future[T]) -> T:
    import asyncio

    return await asyncio.wrap_future(future)


async def in_thread(work: Callable[[], T]) -> T:
    return await wait_for(spawn(work))
