"""The lines that a real agent's process writes, with the test in the place of the node."""

import json
import os
import queue
import subprocess
import sys
import threading
import unittest

TIMEOUT = 30

AGENT = """
import sys, threading, covey
from dataclasses import dataclass, field

@dataclass
class Log:
    items: list[int] = field(default_factory=list)

agent = covey.Agent()
state = agent.state(Log)

@agent.method
def add(number: int) -> list[int]:
    with state as log:
        log.items.append(number)
        return log.items

@agent.method
async def add_async(number: int) -> None:
    add(number)

@agent.method
def add_and_call(number: int) -> None:
    add(number)
    covey.call(covey.named("other", retry=True), "work")

@agent.method
def add_and_wait(number: int) -> None:
    add(number)
    threading.Event().wait()

@agent.method
def add_and_exit(number: int) -> None:
    add(number)
    sys.exit(3)

@agent.method
def return_while_another_block_fails() -> list[int]:
    is_changed = threading.Event()

    def fail() -> None:
        with state as log:
            log.items.append(-1)
            is_changed.set()
            threading.Event().wait(0.2)
            raise SystemExit

    with state as log:
        threading.Thread(target=fail).start()
    is_changed.wait()
    return log.items

@agent.method
def fail() -> None:
    raise ValueError

agent.run()
"""


class Protocol(unittest.TestCase):
    def setUp(self):
        self.agent = subprocess.Popen(
            [sys.executable, "-Bc", AGENT],
            env={**os.environ, "COVEY_MESSAGES": "1"},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
        )
        self.lines = queue.SimpleQueue()
        reader = threading.Thread(target=self.read_lines)
        reader.start()
        for cleanup in (self.agent.stdin.close, self.agent.wait, reader.join, self.agent.kill):
            self.addCleanup(cleanup)

        self.send(id=1, method="initialize", params={"keeps_state": True, "incremental": True})
        self.assertIs(self.receive()["result"]["incremental"], True)
        self.send(id=2, method="covey/restore", params={"state": {"items": []}})
        self.assertEqual(self.receive(), {"id": 2, "result": None})

    def test_change_travels_with_its_answer(self):
        for number, method in enumerate(["add", "add_async"]):
            self.send(id=7, method=method, params={"number": 5})

            # On a busy computer, the change may be sent before the answer is ready.
            line = self.receive()
            self.assertEqual(line["changes"], [change(7, number, 5)])
            self.assertEqual((line if "id" in line else self.receive())["id"], 7)

    def test_change_without_a_further_line_is_sent_by_itself(self):
        self.send(id=7, method="add_and_wait", params={"number": 5})

        self.assertEqual(self.receive(), {"method": "covey/changed", "changes": [change(7, 0, 5)]})
        self.send(id=8, method="covey/flush")
        self.assertEqual(self.receive(), {"id": 8, "result": None})

    def test_change_is_sent_before_an_exit(self):
        self.send(id=7, method="add_and_exit", params={"number": 5})

        self.assertEqual(self.receive()["changes"], [change(7, 0, 5)])
        self.assertEqual(self.agent.wait(TIMEOUT), 3)

    def test_no_answer_overtakes_a_change_that_it_shows(self):
        for number in range(300):
            method = "add" if number % 2 else "add_async"
            self.send(id=10 + number, method=method, params={"number": number})

        saved, answered = [], 0
        while answered < 300:
            line = self.receive()
            for entry in line.get("changes", []):
                self.assertEqual(entry, change(entry["call"], len(saved), entry["call"] - 10))
                saved.append(entry["call"] - 10)
            if "id" in line:
                answered += 1
                shown = line["result"] or []
                self.assertIn(line["id"] - 10, saved)
                self.assertEqual(shown, saved[: len(shown)])

    def test_result_never_shows_an_unfinished_block(self):
        self.send(id=7, method="return_while_another_block_fails")

        self.assertEqual(self.receive(), {"id": 7, "result": []})

    def test_inner_call_names_its_handler_and_leaves_the_key_to_the_node(self):
        self.send(id=7, method="add_and_call", params={"number": 5}, key="outer")
        derived = self.receive_message()
        self.send(id=8, method="add_and_call", params={"number": 6})
        random = self.receive_message()

        self.assertEqual((derived["call"], random["call"]), (7, 8))
        self.assertEqual((derived["params"]["retry"], derived["params"].get("key")), (True, None))
        self.assertEqual(len(random["params"]["key"]), 32)

    def test_every_numbered_notice_is_acknowledged(self):
        self.send(method="session.ended")
        for number, method in enumerate(["fail", "missing", "session.ended"], 7):
            self.send(notice=number, method=method)

            self.assertEqual(self.receive(), {"id": number, "result": None})

    def test_shutdown_finishes_the_running_notice_and_leaves_the_others(self):
        for number in (7, 8, 9):
            self.send(notice=number, method="add_and_call", params={"number": number})
        request = self.receive_message()

        self.send(method="shutdown")
        self.send(id=request["id"], result={"value": None})

        self.assertEqual(self.receive(), {"id": 7, "result": None})
        self.assertEqual(self.receive(), {"method": "covey/finished"})
        self.agent.stdin.close()
        self.assertEqual((self.agent.wait(TIMEOUT), self.receive()), (0, None))

    def send(self, **message):
        self.agent.stdin.write(json.dumps(message).encode() + b"\n")
        self.agent.stdin.flush()

    def receive(self):
        return self.lines.get(timeout=TIMEOUT)

    def receive_message(self):
        """Skips a line that only carries changes."""
        line = self.receive()
        return self.receive() if line.get("method") == "covey/changed" else line

    def read_lines(self):
        with self.agent.stdout as output:
            for line in filter(bytes.strip, output):
                message = json.loads(line)
                del message["jsonrpc"]
                self.lines.put(message)
        self.lines.put(None)


def change(call, index, number):
    return {"call": call, "patch": [{"op": "add", "path": f"/items/{index}", "value": number}]}
