"""The measurements of the area `agents`, which run inside the caller of either system.

`call` calls the callee once with its argument, and returns something to await. `put` does the
same with a key and a value, which the callee saves.
"""

import asyncio
import itertools
import os
import signal
import statistics
import time

BODY = "x" * 64
IN_FLIGHT = 64
# Long enough for hundreds of single calls, and for dozens of rounds of IN_FLIGHT calls.
SECONDS = 1.5
# Time in which connections open and caches fill.
WARM_UP_SECONDS = 0.5
# Saved calls are slower, and need longer for as many samples.
SAVE_SECONDS = 3
# Keys that a single caller writes in turn: 1 kB of state, in all partitions of a cluster.
FEW_KEYS = 10


async def measure_calls(call):
    """Returns the median time of a single call, and the rate with many calls in flight."""
    await rate(call, WARM_UP_SECONDS)

    return {
        "latency_us": statistics.median(await repeat(call, SECONDS)) * 1e6,
        "rate": await rate(call, SECONDS),
    }


async def measure_recovery(call, pids):
    """Kills processes in the given order, and returns the milliseconds until the next answer."""
    killed_at = time.perf_counter()
    for pid in pids:
        try:
            os.kill(pid, signal.SIGKILL)
        except ProcessLookupError:
            pass  # The callee has already died with its node.

    assert await call(BODY) == BODY
    return (time.perf_counter() - killed_at) * 1e3


async def measure_saves(put):
    """Returns the median time of a single saved call, and the rate of callers with a key each."""
    latency_us = await save_latency_us(put)

    await save_rate(put, 2 * WARM_UP_SECONDS)
    return {"latency_us": latency_us, "rate": await save_rate(put, SAVE_SECONDS)}


async def save_latency_us(put):
    await repeat_saves(put, range(FEW_KEYS), 2 * WARM_UP_SECONDS)
    return statistics.median(await repeat_saves(put, range(FEW_KEYS), SAVE_SECONDS)) * 1e6


async def save_rate(put, seconds):
    started_at = time.perf_counter()
    times = await asyncio.gather(*(repeat_saves(put, [key], seconds) for key in range(IN_FLIGHT)))
    return sum(map(len, times)) / (time.perf_counter() - started_at)


def repeat_saves(put, keys, seconds):
    turns = itertools.cycle(keys)

    async def call(body):
        await put(str(next(turns)), new_value())
        return body

    return repeat(call, seconds)


def new_value():
    """Returns 100 bytes that differ from every earlier value."""
    return os.urandom(50).hex()


async def rate(call, seconds):
    started_at = time.perf_counter()
    times = await asyncio.gather(*(repeat(call, seconds) for _ in range(IN_FLIGHT)))
    return sum(map(len, times)) / (time.perf_counter() - started_at)


async def repeat(call, seconds):
    """Makes one call after another, and returns the duration of each."""
    times = []
    deadline = time.perf_counter() + seconds
    while (sent_at := time.perf_counter()) < deadline:
        assert await call(BODY) == BODY
        times.append(time.perf_counter() - sent_at)
    return times
