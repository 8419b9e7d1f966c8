"""An agent that makes the mistakes of a first day. Its argument is its concurrency."""

import asyncio
import os
import subprocess
import sys
import time
from dataclasses import dataclass, field

import covey


@dataclass
class Memory:
    starts: int = 0
    heard: int = 0
    orders: list[str] = field(default_factory=list)


agent = covey.Agent(concurrency=int(sys.argv[1]))
state = agent.state(Memory)
sold = covey.Variable("sold", default=0)
print("half a line before the start", end="", flush=True)


@agent.method
def divide(a: int, b: int) -> float:
    return a / b


@agent.method
def chatter() -> str:
    print('{"jsonrpc": "2.0", "id": 1, "result": "forged"}')
    os.write(1, b"half a line")
    subprocess.run(["cat"], check=True)
    return "done"


@agent.method
def repeat(text: str, times: int) -> str:
    return text * times


@agent.method
def relay(path: list[str], timeout: float = 30) -> str:
    if not path:
        return agent.name
    return covey.call(covey.named(path[0], timeout=timeout), "relay", path=path[1:], timeout=30)


@agent.method
async def relay_async(path: list[str]) -> str:
    return await covey.acall(path[0], "relay_async", path=path[1:]) if path else agent.name


@agent.method
async def flood(name: str, calls: int) -> int:
    return len(await asyncio.gather(*(covey.acall(name, "relay", path=[]) for _ in range(calls))))


@agent.method
def sell() -> int:
    with covey.lock("seats"):
        seat = sold.get() + 1
        sold.set(seat)
    return seat


@agent.background
def count_start() -> None:
    with state as memory:
        memory.starts += 1


@agent.subscribe("news")
def hear(seconds: float) -> None:
    time.sleep(seconds)
    with state as memory:
        memory.heard += 1


@agent.method
def take(order: str, fails: bool = False) -> list[str]:
    with state as memory:
        memory.orders.append(order)
        if fails:
            raise ValueError("sold out")
        return memory.orders


@agent.method
def crash() -> None:
    os._exit(1)


@agent.method
def remember() -> list[int]:
    with state as memory:
        return [memory.starts, memory.heard]


agent.run()
