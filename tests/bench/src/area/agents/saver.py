"""The agent with a state that answers the saved calls of the area `agents`."""

from dataclasses import dataclass, field

import covey


@dataclass
class Store:
    entries: dict[str, str] = field(default_factory=dict)


agent = covey.Agent()
state = agent.state(Store)


@agent.method
async def put(key: str, value: str) -> None:
    with state as store:
        store.entries[key] = value


@agent.method
async def put_many(entries: dict[str, str]) -> None:
    with state as store:
        store.entries.update(entries)


agent.run()
