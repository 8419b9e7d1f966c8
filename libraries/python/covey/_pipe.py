"""JSON-RPC 2.0 on the standard input and output of an agent (`docs/reference/agent-protocol.md`).

One thread reads, and runs no code of the user. So answers keep arriving, and locks keep being
renewed, whatever the handlers wait for.
"""

from __future__ import annotations

import itertools
import json
import os
import sys
import threading
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from queue import SimpleQueue
from typing import Any, Callable

from ._connection import Connection, encode_request, handling, refuse_in_block
from ._errors import Error, from_api
from ._output import Output
from ._threads import is_on_loop, post

Message = dict[str, Any]

# The node allows 1,024 open requests. Calls, and waits for a lock, queue here beyond this number
# each, so that the holder of a lock can always finish its work.
MAX_OPEN_PER_COMMAND = 256

STOPPING = {"error": {"message": "The agent is stopping.", "data": {"code": "stopping"}}}


class Pipe(Connection):
    owns_process = True
    names_handler = True

    def __init__(self) -> None:
        # The protocol gets private descriptors. What the program, a C library or a child process
        # prints then goes to the log, and none of them can read a message away.
        self._input = open(os.dup(0), "rb")
        output = open(os.dup(1), "wb")
        os.dup2(2, 1)
        with open(os.devnull) as nothing:
            os.dup2(nothing.fileno(), 0)
        if hasattr(sys.stdout, "reconfigure"):
            sys.stdout.reconfigure(line_buffering=True)

        self.output = Output(output)
        self._process = os.getpid()
        self._ids = itertools.count(1)
        # Guards the fields below.
        self._mutex = threading.Lock()
        self._waiters: dict[int, tuple[str, Callable[[Message], object]]] = {}
        self._windows: dict[str, _Window] = {}
        self._is_closed = False

        # Ends a line that the program may have begun to print.
        output.write(b"\n")

    def flush(self) -> None:
        # A forked process has a copy of the buffered changes, which must not be applied twice.
        if os.getpid() == self._process:
            self.output.flush()

    def messages(self) -> Iterator[Message]:
        """Yields calls and notices until the input ends, and meanwhile delivers answers."""
        try:
            for line in self._input:
                message = json.loads(line)
                if "method" in message:
                    yield message
                else:
                    self._deliver(message)
        finally:
            with self._mutex:
                self._is_closed = True
            for _, wake in self._waiters.values():
                wake(STOPPING)

    def request(self, command: str, params: Message) -> Any:
        answers: SimpleQueue[Message] = SimpleQueue()
        self._send(command, params, answers.put)
        return _result(answers.get(), params)

    async def arequest(self, command: str, params: Message) -> Any:
        import asyncio

        loop = asyncio.get_running_loop()
        future: asyncio.Future[Message] = loop.create_future()
        is_handler = is_on_loop()

        def settle(answer: Message) -> None:
            if not future.cancelled():
                future.set_result(answer)

        def wake(answer: Message) -> None:
            if is_handler:
                return post(lambda: settle(answer))
            # The loop of an `asyncio.run` may have closed since.
            with suppress(RuntimeError):
                loop.call_soon_threadsafe(settle, answer)

        self._send(command, params, wake)
        return _result(await future, params)

    def _send(self, command: str, params: Message, wake: Callable[[Message], object]) -> None:
        if os.getpid() != self._process:
            raise Error("A forked process must call covey.connect() first.", "not_connected")

        refuse_in_block(command)
        number = next(self._ids)
        message = {"jsonrpc": "2.0", "id": number, "method": command, "params": params}
        if handler := handling.get():
            if traceparent := handler.call.traceparent:
                message["traceparent"] = traceparent
            if (call := handler.id) is not None:
                message["call"] = call
        line = encode_request(message)

        with self._mutex:
            if self._is_closed:
                wake(STOPPING)
                return

            self._waiters[number] = command, wake
            window = self._windows.get(command) or self._windows.setdefault(command, _Window())
            if not window.admit(line):
                return
        self.output.write(line)

    def _deliver(self, answer: Message) -> None:
        with self._mutex:
            # The node also answers a line that looked like a request, printed before `run`.
            if answer["id"] not in self._waiters:
                return
            command, wake = self._waiters.pop(answer["id"])
            next_line = self._windows[command].advance()

        if next_line:
            self.output.write(next_line)
        wake(answer)


class _Window:
    """Limits the open requests of one command. Each queued line has a caller that waits for it."""

    def __init__(self) -> None:
        self._open = 0
        self._queued: deque[bytes] = deque()

    def admit(self, line: bytes) -> bool:
        """Tells whether `line` may be sent now, and otherwise queues it."""
        if self._open == MAX_OPEN_PER_COMMAND:
            self._queued.append(line)
            return False

        self._open += 1
        return True

    def advance(self) -> bytes | None:
        """Counts an answer, and returns the line that may be sent in its place."""
        if self._queued:
            return self._queued.popleft()

        self._open -= 1
        return None


def _result(answer: Message, params: Message) -> Any:
    if error := answer.get("error"):
        raise from_api({"what": error["message"], **error.get("data", {})}, params)
    return answer["result"]
