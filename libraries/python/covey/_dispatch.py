"""Runs the handlers of an agent, and sees to it that every call gets an answer.

Calls run concurrently, as many as the node sends. Nobody waits for a notice, so its sender can't
order it. The notices of each method or topic therefore run one after the other, in a *lane*.
The node counts a notice against the mailbox until it is acknowledged, which limits the lanes.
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
from ._connection import Handling, check_message, handling
from ._errors import METHOD_NOT_FOUND, BadCall, to_rpc
from ._handler import Handler, Method
from ._pipe import Message
from ._state import State
from ._threads import event_loop, post

if TYPE_CHECKING:
    from asyncio import Task

Reply = Callable[[bytes], object]

# Threads start on demand, and the node limits the calls, so this is only an upper bound.
MAX_THREADS = 1_024


class Dispatcher:
    # Messages that no handler of the user can take.
    RESERVED = ("initialize", "shutdown", "topic.message", "covey/flush", "covey/restore")

    def __init__(
        self,
        handlers: dict[str, Handler],
        topics: dict[str, Handler],
        state: State[Any] | None,
        concurrency: int,
    ) -> None:
        self.topics = topics
        self._handlers = {**handlers, "covey/restore": Handler(self._restore)}
        self._state = state
        self._concurrency = concurrency
        self._pool = ThreadPoolExecutor(1 if concurrency == 1 else MAX_THREADS)
        self._lanes: dict[Handler, ThreadPoolExecutor] = {}
        self._notices: set[Future[None]] = set()
        # The event loop keeps only weak references to its tasks.
        self._tasks: set[Task[None]] = set()
        self._keeps_state = False
        self._is_stopping = False
        # Messages whose handlers are running or waiting.
        self._open: set[Handling] = set()
        # Acquired by the thread that sends `covey/finished`, and never released.
        self._finished = threading.Lock()

    def announce(self, message: Message, reply: Reply) -> None:
        """Answers `initialize`."""
        methods = [one.description for one in self._handlers.values() if isinstance(one, Method)]
        result = {"concurrency": self._concurrency, "methods": methods, "incremental": True}
        self._keeps_state = message["params"]["keeps_state"]
        _reply(message, b"result", _json.encode(result).encode(), reply)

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
            return self._report_finish(reply)
        if method == "covey/flush":
            return _reply(message, b"result", b"null", reply)
        if not (handler := self._find(message)):
            return self._refuse(message, reply)

        run = Handling(message)
        self._open.add(run)
        if "id" not in message:
            self._enqueue(handler, run, reply)
        elif handler.is_async and self._concurrency > 1:
            post(partial(self._start_task, handler, run, reply))
        else:
            self._pool.submit(self._run, handler, run, reply)

    def finish_notices(self) -> bool:
        """Waits for the notices that have arrived, and tells whether there were any."""
        return bool(wait(self._notices.copy()).done)

    def close(self) -> None:
        """Waits for all handlers."""
        for executor in (self._pool, *self._lanes.values()):
            executor.shutdown()
        if any(handler.is_async for handler in self._handlers.values()):
            _on_loop(self._finish_tasks()).result()
        if self._state:
            self._state._save_outside_changes()

    def _restore(self, params: Message) -> None:
        # A version without a state changes nothing, so Covey keeps what an earlier one has stored.
        if self._state:
            self._state._restore(params["state"])

    def _start_task(self, handler: Handler, run: Handling, reply: Reply) -> None:
        task = event_loop().create_task(self._run_async(handler, run, reply))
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
        else:
            _reply(message, b"result", b"null", reply)

    def _enqueue(self, handler: Handler, run: Handling, reply: Reply) -> None:
        if handler not in self._lanes:
            self._lanes[handler] = self._pool if self._concurrency == 1 else ThreadPoolExecutor(1)
        notice = self._lanes[handler].submit(self._run_notice, handler, run, reply)
        self._notices.add(notice)
        notice.add_done_callback(self._notices.discard)

    def _run_notice(self, handler: Handler, run: Handling, reply: Reply) -> None:
        # The node passes the notices that aren't acknowledged to the next instance, except events.
        is_passed_on = "notice" in run.message and run.message["method"] != "event.message"
        if self._is_stopping and self._keeps_state and is_passed_on:
            self._end(run, reply)
        else:
            self._run(handler, run, reply)

    def _run(self, handler: Handler, run: Handling, reply: Reply) -> None:
        if handler.is_async:
            return _on_loop(self._run_async(handler, run, reply)).result()

        try:
            self._succeed(handler, run, _start(handler, run), reply)
        except BaseException as error:
            _fail(run.message, error, reply)
        finally:
            self._end(run, reply)

    async def _run_async(self, handler: Handler, run: Handling, reply: Reply) -> None:
        try:
            self._succeed(handler, run, await _start(handler, run), reply)
        except BaseException as error:
            _fail(run.message, error, reply)
        finally:
            self._end(run, reply)

    def _succeed(self, handler: Handler, run: Handling, result: Any, reply: Reply) -> None:
        message = run.message
        result = handler.write(message.get("params"), result) if "id" in message else None
        if self._state and run.has_used_state:
            data = self._state._encode_result(result).encode()
        else:
            data = _json.encode(result).encode()
        _reply(message, b"result", check_message(data, "The result", "answer_too_large"), reply)

    def _end(self, run: Handling, reply: Reply) -> None:
        run.end()
        self._open.discard(run)
        if self._is_stopping:
            self._report_finish(reply)

    def _report_finish(self, reply: Reply) -> None:
        """Tells the node, once, that no handler will make another request."""
        if self._keeps_state and not self._open and self._finished.acquire(blocking=False):
            reply(b'{"jsonrpc":"2.0","method":"covey/finished"}')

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


def _start(handler: Handler, run: Handling) -> Any:
    handling.set(run)
    return handler.start(run.message.get("params"))


def _fail(message: Message, error: BaseException, reply: Reply) -> None:
    if isinstance(error, SystemExit) and _connection.current().owns_process:
        # Otherwise the next instance would get the same notice, and exit too.
        if "id" not in message:
            _reply(message, b"result", b"null", reply)
        _exit(error.code)

    # The log comes first, because a caller that has the error may read the log or stop this agent.
    try:
        if not isinstance(error, BadCall):
            _log(f"{message['method']} failed:\n{_traceback(error)}")
        elif "id" not in message:
            _log(f"a notice was refused: {error}")
    finally:
        if "id" in message:
            _reply(message, b"error", _json.encode(to_rpc(error)).encode(), reply)
        else:
            _reply(message, b"result", b"null", reply)


def _reply(message: Message, member: bytes, data: bytes, reply: Reply) -> None:
    """Answers a call, or acknowledges a notice that has a number."""
    number = message.get("id", message.get("notice"))
    if number is not None:
        reply(b'{"jsonrpc":"2.0","id":%d,"%s":%s}' % (number, member, data))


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

    _connection.current().flush()
    sys.stdout.flush()
    sys.stderr.flush()
    os._exit(status or 0)
