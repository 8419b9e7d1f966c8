"""One run of the area `agents` on a new Ray cluster. Writes its sample to the file in argv[1].

Each of the three nodes has its own raylet and object store. The caller runs on the head node, and
the callee on either of the others. Failure detection has Ray's defaults, as it has Covey's.
"""

import asyncio
import collections
import json
import os
import statistics
import sys
import time

import ray
from ray.cluster_utils import Cluster

import timing

# Small messages bypass the object store, which would otherwise reserve a third of the memory.
OBJECT_STORE_BYTES = 100 * 2**20


@ray.remote(resources={"callee": 1}, max_restarts=-1, max_task_retries=-1)
class Callee:
    """A plain actor, which answers faster than an `async` actor."""

    def echo(self, body):
        return body

    def locate(self):
        return ray.get_runtime_context().get_node_id(), os.getpid()


@ray.remote(resources={"caller": 1})
class Caller:
    def __init__(self, callee):
        self.call = callee.echo.remote

    def measure_calls(self):
        """Waits for answers with `await` and with `ray.get`, and returns the better figures."""
        awaited = asyncio.run(timing.measure_calls(self.call))
        return {
            "latency_us": min(awaited["latency_us"], blocking_latency_us(self.call)),
            "rate": max(awaited["rate"], blocking_rate(self.call)),
        }

    def measure_recovery(self, pids):
        return asyncio.run(timing.measure_recovery(self.call, pids))


def blocking_latency_us(call):
    times = []
    deadline = time.perf_counter() + timing.SECONDS
    while (sent_at := time.perf_counter()) < deadline:
        assert ray.get(call(timing.BODY)) == timing.BODY
        times.append(time.perf_counter() - sent_at)
    return statistics.median(times) * 1e6


def blocking_rate(call):
    started_at = time.perf_counter()
    pending = collections.deque(call(timing.BODY) for _ in range(timing.IN_FLIGHT))

    answers = 0
    while pending:
        assert ray.get(pending.popleft()) == timing.BODY
        answers += 1
        if time.perf_counter() < started_at + timing.SECONDS:
            pending.append(call(timing.BODY))
    return answers / (time.perf_counter() - started_at)


def measure(cluster):
    nodes = {}
    for role in ["caller", "callee", "callee"]:
        node = cluster.add_node(
            resources={role: 1},
            num_cpus=1,
            node_ip_address="127.0.0.1",
            include_dashboard=False,
            object_store_memory=OBJECT_STORE_BYTES,
        )
        nodes[node.node_id] = node
    ray.init(address=cluster.address, logging_level="error", log_to_driver=False)

    callee = Callee.remote()
    caller = Caller.remote(callee)
    node_id, callee_pid = ray.get(callee.locate.remote())
    sample = ray.get(caller.measure_calls.remote())

    raylet_pid = nodes[node_id].all_processes["raylet"][0].process.pid
    sample["recovery_ms"] = ray.get(caller.measure_recovery.remote([raylet_pid, callee_pid]))
    return sample


def main():
    # A token would cost Ray time, and be stored in the home folder.
    cluster = Cluster(enable_token_auth=False)
    try:
        sample = measure(cluster)
    finally:
        ray.shutdown()
        cluster.shutdown()

    with open(sys.argv[1], "w") as file:
        json.dump(sample, file)


main()
