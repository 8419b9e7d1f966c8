"""An agent that greets people and counts their words, and remembers both through a failover."""

import os
import sys
from collections import Counter
from dataclasses import dataclass, field

import covey


@dataclass
class Memory:
    greeted: Counter[str] = field(default_factory=Counter)
    words: Counter[str] = field(default_factory=Counter)


agent = covey.Agent()
state = agent.state(Memory)


@agent.method
def greet(name: str) -> str:
    """Returns a greeting with the number of visits."""
    with state as memory:
        memory.greeted[name] += 1
        times = memory.greeted[name]
    return f"Hello, {name}!" if times == 1 else f"Hello again, {name}! That makes {times}."


@agent.method
def count(text: str) -> int:
    """Counts the words of a text, and returns their number."""
    words = text.lower().split()
    with state as memory:
        memory.words.update(words)
    return len(words)


@agent.method
def top(limit: int = 10) -> list[tuple[str, int]]:
    """Returns the most frequent words so far."""
    with state as memory:
        return memory.words.most_common(limit)


@agent.method
def crash() -> None:
    """Exits on purpose, to show how Covey handles a crash. An exception fails only its call."""
    sys.exit("this agent was asked to crash")


@agent.background
def introduce() -> None:
    node, epoch = os.environ["COVEY_NODE"], os.environ["COVEY_EPOCH"]
    print(f"{agent.name} runs on node {node[:8]}, instance {epoch}")


agent.run()
