"""A script outside the cluster, which tries `clumsy.py`. Its arguments are two computers."""

import asyncio
import subprocess
import sys
import time
import unittest

import covey

HERE, THERE = sys.argv[1:]


def command(line):
    return subprocess.run(["covey", *line.split()], capture_output=True, text=True)


def succeed(line):
    run = command(line)
    assert run.returncode == 0, run


def until(condition):
    for _ in range(600):
        if condition():
            return
        time.sleep(0.1)
    raise TimeoutError


def setUpModule():
    for name, computer, concurrency in [("ann", HERE, 64), ("bob", THERE, 64), ("one", HERE, 1)]:
        options = f"--on {computer} --cap clumsy --messages --keep-state"
        succeed(f"start {name} {options} -- python3 clumsy.py {concurrency}")
        until(lambda: covey.call(name, "remember") == [1, 0])


class Client(unittest.TestCase):
    def test_wrong_arguments(self):
        with self.assertRaisesRegex(covey.RemoteError, "b must be int, not 'two'"):
            covey.call("bob", "divide", a=1, b="two")

    def test_exception(self):
        with self.assertRaises(covey.RemoteError) as raised:
            covey.call("bob", "divide", a=1, b=0)

        self.assertEqual(raised.exception.type, "ZeroDivisionError")
        self.assertIn("return a / b", raised.exception.traceback)
        self.assertIn("return a / b", command("agent call bob divide [1,0]").stderr)

    def test_print(self):
        self.assertEqual(covey.call("bob", "chatter"), "done")
        until(lambda: "forged" in command("logs bob").stdout)

    def test_oversized_messages(self):
        self.assertEqual(len(covey.call("bob", "repeat", text="x", times=1_000_000)), 1_000_000)
        with self.assertRaisesRegex(covey.RemoteError, "result has 5,000,002 bytes"):
            covey.call("bob", "repeat", text="x", times=5_000_000)
        with self.assertRaisesRegex(covey.Error, "request has"):
            covey.call("bob", "repeat", text="x" * 5_000_000, times=1)

    def test_call_back(self):
        for method in ("relay", "relay_async"):
            self.assertEqual(covey.call("ann", method, path=["bob", "ann", "ann"]), "ann")

        with self.assertRaisesRegex(covey.RemoteError, "bob.relay"):
            covey.call("one", "relay", path=["bob", "one"], timeout=0.5)
        self.assertEqual(covey.call("one", "relay", path=[]), "one")

    def test_more_calls_than_the_node_takes_at_once(self):
        self.assertEqual(covey.call("ann", "flood", name="bob", calls=1_100), 1_100)

    def test_capability(self):
        names = {covey.call(covey.capable("clumsy"), "relay", path=[]) for _ in range(3)}
        self.assertEqual(covey.broadcast("clumsy", "relay", path=[]), dict(zip(names, names)))

    def test_concurrent_calls_of_one_agent_exclude_each_other(self):
        async def sell_all():
            return await asyncio.gather(*(covey.acall(name, "sell") for name in ["ann", "bob"] * 8))

        self.assertEqual(sorted(asyncio.run(sell_all())), list(range(1, 17)))

    def test_lock_outlasts_its_lease_and_fences_once_revoked(self):
        page = covey.Variable("page", default="")
        key = {"kind": "lock", "name": "ledger"}

        with self.assertRaises(covey.LockLost), covey.lock("ledger", lease=4) as lease:
            covey.request("lease.watch", lock=key, known=lease.token, wait_ms=5_000)
            page.set("held")
            covey.request("lease.revoke", lock=key, token=lease.token)
            page.set("lost")

        self.assertEqual(page.get(), "held")

    def test_state_survives_a_move_a_restart_and_an_update(self):
        self.assertEqual(covey.publish("news", 2), 3)
        update = "start ann --replace --cap clumsy --messages --keep-state -- python3 clumsy.py 32"

        for starts, line in enumerate([f"move ann {THERE}", "restart ann", update], start=2):
            succeed(line)
            # A message that the old instance hasn't begun goes to the new one.
            until(lambda: covey.call("ann", "remember") == [starts, starts - 1])
            self.assertEqual(covey.publish("news", 0), 3)

        # A subscription that fails ends the agent, which a restart would hide.
        self.assertNotIn("covey.Error", command("logs ann").stdout)

    def test_state_survives_an_exit_without_the_changes_of_a_failed_block(self):
        first = covey.named("one", key="first", retry=True)
        self.assertEqual(covey.call(first, "take", order="tea"), ["tea"])
        self.assertRaises(covey.RemoteError, covey.call, "one", "take", order="cake", fails=True)

        self.assertRaises(covey.Error, covey.call, "one", "crash")

        self.assertEqual(covey.call(first, "take", order="tea"), ["tea"])
        second = covey.named("one", retry=True)
        self.assertEqual(covey.call(second, "take", order="milk"), ["tea", "milk"])


unittest.main(argv=["client.py"])
