"""A subscriber of the topic in $TOPIC, which appends each number to the file in argv[1]."""

import os
import sys
from dataclasses import dataclass

import covey


@dataclass
class Tally:
    count: int = 0


agent = covey.Agent()
state = agent.state(Tally) if "KEEPS_STATE" in os.environ else None


@agent.subscribe(os.environ["TOPIC"])
def note(number: int) -> None:
    if state:
        with state as tally:
            tally.count += 1
    with open(sys.argv[1], "a") as file:
        print(number, file=file)


@agent.method
def count() -> int:
    with state as tally:
        return tally.count


agent.run()
