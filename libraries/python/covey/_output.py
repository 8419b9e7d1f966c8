"""The lines that an agent writes, and the changes to its state that travel on them.

Covey holds a line back until the changes on it and before it are saved, so nothing here waits for
that. A change waits for the next line, which puts a call's last change and its answer into one
commit.
"""

from __future__ import annotations

import threading
import time
from collections import deque
from contextlib import suppress
from typing import BinaryIO

from ._threads import event_loop, is_on_loop

MAX_LINE_SIZE = 64 << 20
# Bytes of changes that may wait. Beyond that a block writes them out, which slows a busy loop.
MAX_WAITING_SIZE = 4 << 20
# Seconds. A change that no line has taken gets its own after one to two intervals.
FLUSH_INTERVAL = 0.01

_CHANGED = b'{"jsonrpc":"2.0","method":"covey/changed"}'


class Output:
    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._mutex = threading.Lock()
        # Lines that wait for the end of a turn of the event loop, each with `_recorded` of then.
        self._batch: deque[tuple[bytes, int]] = deque()
        self._is_batch_due = False

        self._changes: deque[bytes] = deque()
        # Bytes of changes so far. The state's mutex guards the first, and ours the second.
        self._recorded = 0
        self._sent = 0
        self._has_changes = threading.Event()
        self._flusher: threading.Thread | None = None

    def record(self, patch: bytes, call: int | None) -> None:
        """Adds the patch of a block. The caller holds the state's mutex."""
        if call is None:
            change = b'{"patch":%s}' % patch
        else:
            change = b'{"call":%d,"patch":%s}' % (call, patch)

        if self._recorded - self._sent + len(change) > MAX_WAITING_SIZE:
            self.flush()
        self._changes.append(change)
        self._recorded += len(change)

        if self._flusher is None:
            self._flusher = threading.Thread(target=self._flush_late_changes, daemon=True)
            self._flusher.start()
        if not self._has_changes.is_set():
            self._has_changes.set()

    def write(self, line: bytes) -> None:
        """Sends a JSON object, with all changes so far."""
        if not is_on_loop():
            return self._write(line, self._recorded)

        # The lines of one turn of the event loop share a system call.
        self._batch.append((line, self._recorded))
        if not self._is_batch_due:
            self._is_batch_due = True
            event_loop().call_soon(self._write_batch)

    def flush(self) -> None:
        """Sends all lines and changes that wait."""
        self._write(None, self._recorded)

    def _write_batch(self) -> None:
        self._is_batch_due = False
        self._write(None, 0)

    def _write(self, line: bytes | None, recorded: int) -> None:
        # If the node is gone, the input ends too, which stops the agent.
        with self._mutex, suppress(BrokenPipeError):
            lines = []
            while self._batch:
                lines.append(self._attach_changes(*self._batch.popleft()))
            if line or self._sent < recorded:
                lines.append(self._attach_changes(line or _CHANGED, recorded))

            if lines:
                self._file.write(b"\n".join(lines) + b"\n")
                self._file.flush()

    def _attach_changes(self, line: bytes, recorded: int) -> bytes:
        if self._sent >= recorded:
            return line

        changes = []
        while self._sent < recorded:
            changes.append(self._changes.popleft())
            self._sent += len(changes[-1])

        member = b',"changes":[%s]}' % b",".join(changes)
        if len(line) + len(member) > MAX_LINE_SIZE:
            return _CHANGED[:-1] + member + b"\n" + line
        return line[:-1] + member

    def _flush_late_changes(self) -> None:
        # It keeps ticking while there are changes, since waking it for each one would slow calls.
        while self._has_changes.wait():
            recorded = self._recorded
            time.sleep(FLUSH_INTERVAL)
            if self._sent < recorded:
                self._write(None, recorded)

            if self._recorded == recorded:
                self._has_changes.clear()
                # A block may have found the event still set.
                if self._recorded != recorded:
                    self._has_changes.set()
