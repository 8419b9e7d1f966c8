"""The agent that answers the calls of the area `agents`."""

import os

import covey

agent = covey.Agent()


@agent.method
async def echo(body: str) -> str:
    return body


@agent.method
async def pid() -> int:
    return os.getpid()


agent.run()
