"""Methods, locks, variables, topics and state, in the cluster of `covey.testing`."""

import asyncio
import contextlib
import datetime
import enum
import io
import os
import subprocess
import sys
import threading
import unittest
from collections import defaultdict, deque
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path
from typing import Literal, Optional
from unittest import mock

import covey
from covey.testing import Cluster

EXAMPLES = Path(__file__).parents[3] / "examples/agents"
TIMEOUT = 30


class Row(enum.Enum):
    FRONT = "front"


@dataclass
class Seat:
    number: int
    row: Row = Row.FRONT


class InCluster(unittest.TestCase):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.log = stack.enter_context(contextlib.redirect_stderr(io.StringIO()))
        self.cluster = stack.enter_context(Cluster())


class Methods(InCluster):
    def test_arguments_get_the_types_of_their_hints(self):
        def book(seats: list[Seat], paid: dict[int, float], tags: Optional[set[str]] = None):
            return repr((seats, paid, tags))

        self.cluster.stub("shop", book=book)
        arguments = {"seats": [Seat(1)], "paid": {1: 2.5}, "tags": {"vip"}}

        self.assertEqual(covey.call("shop", "book", **arguments), book(**arguments))

    def test_wrong_arguments_are_the_callers_mistake(self):
        def book(seat: Seat, pay: Literal["cash", "card"] = "cash"):
            pass

        self.cluster.stub("shop", book=book)

        for arguments, reason in [
            ({}, "missing a required argument: 'seat'"),
            ({"seat": Seat(1), "tip": 1}, "unexpected keyword argument 'tip'"),
            ({"seat": {"number": "1"}}, "seat.number must be int, not '1'"),
            ({"seat": {"number": True}}, "seat.number must be int, not True"),
            ({"seat": {}}, "seat is no Seat"),
            ({"seat": Seat(1), "pay": "later"}, "pay must be one of"),
        ]:
            with self.assertRaisesRegex(covey.RemoteError, reason) as raised:
                covey.call("shop", "book", **arguments)
            self.assertEqual(raised.exception.details["remote"]["code"], -32602)

    def test_type_that_json_cannot_hold_is_refused_at_the_start(self):
        def book(day: datetime.date):
            pass

        with self.assertRaisesRegex(TypeError, "parameter day of book"):
            self.cluster.stub("shop", book=book)

    def test_result_that_is_no_json_is_an_error(self):
        for result in (b"bytes", float("nan"), "\udc80", [2**70]):
            self.cluster.stub("shop", get=lambda: result)
            self.assertRaises(covey.RemoteError, covey.call, "shop", "get")

    def test_traceback_passes_through_each_agent(self):
        self.cluster.stub("prices", price=lambda: 1 // 0)
        self.cluster.stub("shop", sell=lambda: covey.call("prices", "price"))

        with self.assertRaisesRegex(covey.RemoteError, "prices.price: ZeroDivision") as raised:
            covey.call("shop", "sell")

        self.assertIn("1 // 0", raised.exception.traceback)
        self.assertIn("1 // 0", self.log.getvalue())

    def test_failure_is_in_the_log_before_the_caller_hears_of_it(self):
        self.cluster.stub("prices", price=lambda: 1 // 0)
        answered = threading.Event()
        write = self.log.write

        def write_slowly(text):
            answered.wait(0.2)
            return write(text)

        with mock.patch.object(self.log, "write", write_slowly):
            self.assertRaises(covey.RemoteError, covey.call, "prices", "price")
            logged = self.log.getvalue()
            answered.set()

        self.assertIn("1 // 0", logged)

    def test_failure_is_answered_without_a_log(self):
        self.cluster.stub("prices", price=lambda: 1 // 0)
        self.log.close()

        self.assertRaisesRegex(covey.RemoteError, "ZeroDivision", covey.call, "prices", "price")

    def test_plain_calls_run_at_once(self):
        barrier = threading.Barrier(8, timeout=TIMEOUT)
        self.cluster.stub("shop", meet=lambda: barrier.wait())

        with ThreadPoolExecutor(8) as pool:
            places = pool.map(lambda _: covey.call("shop", "meet"), range(8))

        self.assertEqual(sorted(places), list(range(8)))

    def test_async_method_may_not_block_the_others(self):
        async def sell():
            covey.call("shop", "sell")

        self.cluster.stub("shop", sell=sell)

        self.assertRaisesRegex(covey.RemoteError, "await covey.acall", covey.call, "shop", "sell")

    def test_capability_takes_turns_and_repeats_no_delivered_call(self):
        self.cluster.stub("ann", ["fan"], who=lambda: "ann", cheer=lambda: 1)
        self.cluster.stub("bob", ["fan"], who=lambda: "bob")
        fans = covey.capable("fan")

        self.assertEqual({covey.call(fans, "who") for _ in range(2)}, {"ann", "bob"})
        with self.assertRaisesRegex(covey.RemoteError, "no method cheer"):
            for _ in range(2):
                covey.call(fans, "cheer")

        results = covey.broadcast("fan", "cheer")
        self.assertEqual((results["ann"], type(results["bob"])), (1, covey.RemoteError))

    def test_call_with_retries_has_a_key_of_its_own(self):
        requests = []
        self.cluster.commands["agent.call"] = lambda params: {"value": requests.append(params)}
        orders = covey.named("orders", retry=True)

        covey.call(orders, "add")
        asyncio.run(covey.acall(orders, "add"))
        covey.call(covey.named("orders", key="mine", retry=True), "add")

        keys = [request["key"] for request in requests if request["retry"]]
        self.assertEqual((len(set(keys)), keys[2]), (3, "mine"))

    def test_capability_skips_an_agent_that_is_gone(self):
        self.cluster.stub("ann", who=lambda: "ann")
        self.cluster.commands["name.search"] = lambda _: {"names": [{"id": "ann"}, {"id": "gone"}]}

        for _ in range(2):
            self.assertEqual(covey.call(covey.capable("fan"), "who"), "ann")

    def test_messages_on_a_topic_keep_their_order(self):
        agent, seen = covey.Agent(), []

        @agent.subscribe("sold")
        async def record(seat: Seat):
            await asyncio.sleep(seat.number % 2 / 1_000)
            seen.append(seat)

        self.cluster.add("board", agent)
        seats = [Seat(number) for number in range(50)]
        for seat in seats:
            covey.publish("sold", seat)
        self.cluster.settle()

        self.assertEqual(seen, seats)

    def test_publisher_learns_of_a_full_mailbox_but_outlives_a_lost_subscriber(self):
        failed = [{"name": "ann", "error": {"code": "interrupted"}}]
        self.cluster.commands["topic.publish"] = lambda _: {"delivered": 1, "failed": failed}
        self.assertEqual(covey.publish("sold", 1), 1)

        failed.append({"name": "bob", "error": {"code": "busy"}})
        with self.assertRaisesRegex(covey.Error, "bob") as raised:
            covey.publish("sold", 2)
        self.assertEqual(raised.exception.code, "busy")


class Locks(InCluster):
    sold = covey.Variable("sold", default=0)

    def test_lost_lock_fences_the_write_and_fails_the_block(self):
        with self.assertRaises(covey.LockLost), covey.lock("seats"):
            self.cluster.revoke("seats")
            self.assertRaises(covey.LockLost, self.sold.set, 1)
            self.assertRaises(covey.LockLost, covey.publish, "sold", 1)

        self.assertEqual((self.sold.get(), self.cluster.published), (0, []))

    def test_block_without_a_write_learns_of_the_loss_at_its_end(self):
        with self.assertRaises(covey.LockLost), covey.lock("seats"):
            self.cluster.revoke("seats")

    def test_lock_is_lost_when_its_lease_has_passed_without_renewal(self):
        with self.assertRaises(covey.LockLost), covey.lock("seats") as lease:
            with mock.patch("covey._lock._now", lambda: float("inf")):
                self.assertRaises(covey.LockLost, lease.check)

    def test_renewals_go_on_after_one_has_failed(self):
        renewals = threading.Semaphore(0)

        def renew(params):
            renewals.release()
            raise covey.Error("There is no leader.", "no_leader")

        self.cluster.commands["lease.renew"] = renew
        with mock.patch("covey._lock._now", lambda: 0), covey.lock("seats", lease=0.01):
            self.assertTrue(all(renewals.acquire(timeout=TIMEOUT) for _ in range(3)))

    def test_tasks_that_share_a_lock_take_turns(self):
        seats = covey.lock("seats")

        async def sell():
            async with seats:
                await self.sold.aset(await self.sold.aget() + 1)

        async def sell_all():
            await asyncio.gather(*(sell() for _ in range(50)))

        asyncio.run(sell_all())

        self.assertEqual(self.sold.get(), 50)

    def test_cancelled_wait_gives_the_lock_back(self):
        is_cancelled, is_released = threading.Event(), threading.Event()
        self.cluster.commands["lease.acquire"] = lambda _: {"token": is_cancelled.wait(TIMEOUT)}
        self.cluster.commands["lease.release"] = lambda _: is_released.set()

        with self.assertRaises(asyncio.TimeoutError):
            asyncio.run(asyncio.wait_for(covey.lock("seats").__aenter__(), 0.01))
        is_cancelled.set()

        self.assertTrue(is_released.wait(TIMEOUT))

    def test_deadlocks_and_unclear_fences_are_errors(self):
        self.cluster.stub("shop", sell=lambda: covey.lock("seats", wait=0).__enter__())

        with covey.lock("seats") as seats, covey.lock("till"):
            self.assertRaisesRegex(RuntimeError, "already holds", covey.lock("seats").__enter__)
            self.assertRaisesRegex(covey.RemoteError, "LockTimeout", covey.call, "shop", "sell")
            self.assertRaisesRegex(RuntimeError, "several locks", self.sold.set, 1)
            self.sold.set(1, lease=seats)

        self.assertRaises(covey.LockLost, self.sold.set, 2, lease=seats)

    def test_update_starts_again_after_another_write(self):
        def add_one(old):
            if old == 0:
                self.sold.set(10)
            return old + 1

        self.assertEqual(self.sold.update(add_one), 11)

    def test_variable_has_the_type_that_it_was_given(self):
        seats = covey.Variable[dict[int, Seat]]("seats", default={})
        seats.get()[9] = Seat(9)
        seats.update(lambda old: {**old, 1: Seat(1)})

        self.assertEqual(seats.get(), {1: Seat(1)})


@dataclass
class Hall:
    seats: dict[int, list[Seat]] = field(default_factory=lambda: defaultdict(list))
    recent: deque[tuple[str, int]] = field(default_factory=lambda: deque(maxlen=2))
    takings: int = 0


class State(InCluster):
    def start_hall(self):
        agent = covey.Agent()
        state = agent.state(Hall)
        self.cluster.add("hall", agent)
        return state

    def test_state_returns_unchanged_even_through_a_version_without_it(self):
        with self.start_hall() as before:
            before.seats[7].append(Seat(1))
            before.recent.append(("ann", 1))
            before.takings = 2.5

        self.cluster.stub("hall")

        with self.start_hall() as after:
            self.assertEqual(repr(after), repr(before))

    def test_block_that_cannot_be_saved_fails_and_is_undone(self):
        state = self.start_hall()
        with state as hall:
            hall.takings = 1

        with self.assertRaisesRegex(TypeError, "undone"), state as hall:
            hall.seats[1].append(datetime.date.min)
            hall.takings = 2

        with self.start_hall() as hall:
            self.assertEqual(hall, Hall(takings=1))

    def test_message_cannot_tell_of_a_change_that_may_be_undone(self):
        state = self.start_hall()

        with self.assertRaisesRegex(RuntimeError, "isn't saved yet"), state as hall:
            hall.takings = covey.Variable("price", default=2).get()
            covey.publish("sold", hall.takings)

        with state as hall:
            self.assertEqual(hall, Hall())

    def test_state_cannot_be_changed_before_it_is_restored(self):
        self.assertRaisesRegex(RuntimeError, "in handlers", covey.Agent().state(Hall).__enter__)

    def test_example_remembers_a_notice_from_just_before_its_move(self):
        self.cluster.start("greeter", EXAMPLES / "python/agent.py")
        for _ in range(200):
            covey.notify("greeter", "count", text="rose")

        self.cluster.start("greeter", EXAMPLES / "python/agent.py")

        self.assertEqual(covey.call("greeter", "top"), [["rose", 200]])

    def test_example_passes_on_a_persons_vote(self):
        people = self.cluster.start("people", EXAMPLES / "person/agent.py")
        self.cluster.commands["person.ask"] = lambda question: {"answer": question["options"][0]}
        params = {"session": 1, "round": 1, "subject": "Go?", "deadline": 0}

        self.assertEqual(people.vote({**params, "body": {"options": ["go"]}}), {"option": "go"})


class Start(unittest.TestCase):
    def test_agent_names_what_its_start_lacks(self):
        greeter = (EXAMPLES / "python/agent.py").read_text()
        initialize = '{"id": 0, "method": "initialize", "params": {"keeps_state": false}}\n'

        is_agent = {"COVEY_MESSAGES": "1"}

        for code, variables, line, missing in [
            (greeter, {}, initialize, "--messages"),
            (greeter, is_agent, initialize, "--keep-state"),
            (greeter, is_agent, initialize.replace("false", "true"), "too old"),
            (greeter.replace("agent.run()", ""), is_agent, initialize, "agent.run()"),
        ]:
            command, environment = [sys.executable, "-Bc", code], {**os.environ, **variables}
            run = subprocess.run(
                command, input=line, env=environment, capture_output=True, text=True
            )
            self.assertIn(missing, run.stderr)
