"""The agent that makes and times the saved calls of the area `agents`."""

import covey

import timing

# With values of 100 bytes, 50,000 entries are 5 MB.
LARGE_STATE_ENTRIES = 50_000
# Entries per call, which stay below the size limit of a message.
BATCH = 5_000

agent = covey.Agent()


def put(key, value):
    return covey.acall("saver", "put", key=key, value=value)


@agent.method
async def measure() -> dict:
    return await timing.measure_saves(put)


@agent.method
async def grow() -> None:
    for first in range(0, LARGE_STATE_ENTRIES, BATCH):
        entries = {f"rest-{n}": timing.new_value() for n in range(first, first + BATCH)}
        await covey.acall("saver", "put_many", entries=entries)


@agent.method
async def latency_us() -> float:
    return await timing.save_latency_us(put)


agent.run()
