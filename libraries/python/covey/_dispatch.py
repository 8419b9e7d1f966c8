"""Runs the handlers of an agent, and sees to it that every call gets an answer.

Calls run concurrently, as many as the node sends. Nobody waits for a notice, so its sender can't
order it. The notices of each method or topic therefore run one after the other, in a *lane*.
"""

from __future__ import annotations

import inspect
import os
import sys
import threading
from concurrent.futures import Future, ThreadPoolExecutor, wait
from functools import partial
from typing import TYPE_CHECKING, Any, Callable, NoReturn

from . import _connection, _json
from ._connection import Call, check_message, handled_call
from ._errors import METHOD_NOT_FOUND, BadCall, to_rpc
from ._handler import Handler, Method
from ._pipe import Message
from ._state import State
from ._threads import event_loop, post, spawn

if TYPE_CHECKING:
    from asyncio import Task

Reply = Callable[[bytes], object]

# Threads start on demand, and the node limits the calls, so this is only an upper bound.
MAX_THREADS = 1_024
# The node can't tell when a notice is done, so its mailbox doesn't limit these.
MAX_WAITING_NOTICES = 50_000


class Dispatcher:
    # Messages that no handler of the user can take.
    RESERVED = ("initialize", "shutdown", "topic.message", "covey/snapshot", "covey/restore")

    def __init__(
        self,
        handlers: dict[str, Handler],
        topics: dict[str, Handler],
        state: State[Any],
        concurrency: int,
    ) -> None:
        restore = Handler(state._restore, lambda params: params["state"])
        self.topics = topics
        self._handlers = {**handlers, "covey/restore": restore}
        self._state = state
        self._concurrency = concurrency
        self._pool = ThreadPoolExecutor(1 if concurrency == 1 else MAX_THREADS)
        self._lanes: dict[Handler, ThreadPoolExecutor] = {}
        self._notices: set[Future[None]] = set()
        # The event loop keeps only weak references to its tasks.
        self._tasks: set[Task[None]] = set()
        self._is_stopping = False

    def announce(self, message: Message, reply: Reply) -> None:
        """Answers `initialize`."""
        methods = [one.description for one in self._handlers.values() if isinstance(one, Method)]
        result = {"concurrency": self._concurrency, "methods": methods}
        reply(_answer(message, b"result", _json.encode(result).encode()))

    def begin(self, background: list[Callable[[], Any]]) -> None:
        """Subscribes to the topics, and then starts the background work."""

        def subscribe() -> None:
            for topic in self.topics:
                _connection.current().request("topic.subscribe", {"topic": topic})
            for work in background:
                self._supervise(work)

        self._supervise(subscribe)

    def dispatch(self, message: Message, reply: Reply) -> None:
        """Starts the handler of a call or notice, and returns at once."""
        method = message["method"]
        if method == "shutdown":
            self._is_stopping = True
        elif method == "covey/snapshot":
            earlier_notices = self._notices.copy()
            spawn(lambda: self._export(message, earlier_notices, reply))
        elif not (handler := self._find(message)):
            self._refuse(message, reply)
        elif "id" not in message:
            self._enqueue(handler, message, reply)
        elif handler.is_async and self._concurrency > 1:
            post(partial(self._start_task, handler, message, reply))
        else:
            self._pool.submit(_run, handler, message, reply)

    def finish_notices(self) -> bool:
        """Waits for the notices that have arrived, and tells whether there were any."""
        return bool(wait(self._notices.copy()).done)

    def close(self) -> None:
        """Waits for all handlers."""
        for executor in (self._pool, *self._lanes.values()):
            executor.shutdown()
        if any(handler.is_async for handler in self._handlers.values()):
            _on_loop(self._finish_tasks()).result()

    def _start_task(self, handler: Handler, message: Message, reply: Reply) -> None:
        task = event_loop().create_task(_run_async(handler, message, reply))
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)

    async def _finish_tasks(self) -> None:
        for task in list(self._tasks):
            await task

    def _find(self, message: Message) -> Handler | None:
        if message["method"] == "topic.message":
            return self.topics.get(message["params"]["topic"])
        return self._handlers.get(message["method"])

    def _refuse(self, message: Message, reply: Reply) -> None:
        # Covey's own notices, such as "session.ended", need no handler.
        if "id" in message or message["method"].isidentifier():
            known = ", ".join(filter(str.isidentifier, self._handlers)) or "none"
            text = f"there is no method {message['method']} (this agent has: {known})"
            _fail(message, BadCall(METHOD_NOT_FOUND, text), reply)

    def _enqueue(self, handler: Handler, message: Message, reply: Reply) -> None:
        if len(self._notices) >= MAX_WAITING_NOTICES:
            _log(f"{message['method']} was dropped, because {MAX_WAITING_NOTICES:,} notices wait")
            return

        if handler not in self._lanes:
            self._lanes[handler] = self._pool if self._concurrency == 1 else ThreadPoolExecutor(1)
        notice = self._lanes[handler].submit(_run, handler, message, reply)
        self._notices.add(notice)
        notice.add_done_callback(self._notices.discard)

    def _export(self, message: Message, earlier_notices: set[Future[None]], reply: Reply) -> None:
        # Before a move, the node waits for the calls, but takes a delivered notice for done.
        if message.get("params", {}).get("final"):
            wait(earlier_notices)

        try:
            reply(_answer(message, b"result", self._state._snapshot()))
        except Exception as error:
            _fail(message, error, reply)

    def _supervise(self, work: Callable[[], Any]) -> None:
        """Runs `work` on a thread. Its failure ends the agent, which Covey then restarts."""

        def fail(error: BaseException) -> None:
            if not self._is_stopping:
                _exit(error.code if isinstance(error, SystemExit) else _traceback(error))

        async def finish(coroutine: Any) -> None:
            try:
                await coroutine
            except BaseException as error:
                fail(error)

        def run() -> None:
            try:
                if inspect.isawaitable(result := work()):
                    _on_loop(finish(result)).result()
            except BaseException as error:
                fail(error)

        threading.Thread(target=run, daemon=True).start()


def _on_loop(coroutine: Any) -> Future[None]:
    import asyncio

    return asyncio.run_coroutine_threadsafe(coroutine, event_loop())


def _run(handler: Handler, message: Message, reply: Reply) -> None:
    if handler.is_async:
        return _on_loop(_run_async(handler, message, reply)).result()

    try:
        _succeed(handler, message, _start(handler, message), reply)
    except BaseException as error:
        _fail(message, error, reply)


async def _run_async(handler: Handler, message: Message, reply: Reply) -> None:
    try:
        _succeed(handler, message, await _start(handler, message), reply)
    except BaseException as error:
        _fail(message, error, reply)


def _start(handler: Handler, message: Message) -> Any:
    handled_call.set(Call(message.get("key"), message.get("traceparent")))
    return handler.start(message.get("params"))


def _succeed(handler: Handler, message: Message, result: Any, reply: Reply) -> None:
    if "id" in message:
        data = _json.encode(handler.write(message.get("params"), result)).encode()
        reply(_answer(message, b"result", check_message(data, "The result", "answer_too_large")))


def _fail(message: Message, error: BaseException, reply: Reply) -> None:
    if isinstance(error, SystemExit) and _connection.current().owns_process:
        _exit(error.code)

    # The log comes first, because a caller that has the error may read the log or stop this agent.
    try:
        if not isinstance(error, BadCall):
            _log(f"{message['method']} failed:\n{_traceback(error)}")
        elif "id" not in message:
            _log(f"a notice was refused: {error}")
    finally:
        if "id" in message:
            reply(_answer(message, b"error", _json.encode(to_rpc(error)).encode()))


def _answer(message: Message, member: bytes, data: bytes) -> bytes:
    return b'{"jsonrpc":"2.0","id":%d,"%s":%s}' % (message["id"], member, data)


def _traceback(error: BaseException) -> str:
    return str(to_rpc(error)["data"]["traceback"])


def _log(text: str) -> None:
    # One write keeps the lines of concurrent handlers apart.
    sys.stderr.write(f"{text}\n")


def _exit(status: object) -> NoReturn:
    """Does what `sys.exit` does on the main thread. Elsewhere, that would end only the thread."""
    if status is not None and not isinstance(status, int):
        _log(str(status))
        status = 1

    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(status or 0)
