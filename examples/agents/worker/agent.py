"""A worker: it does the tasks that it is given, and does none of them twice.

Covey calls it like any agent, with a key that is the task's own and the same in each attempt. An
attempt before may have died after its effect and before its answer; so the effect is written together
with the key, and only if the key is not there yet. Here that is a file under a lock; in a database it
is a column that is unique.

Arguments: the file of effects, and how long a task takes, in seconds.
"""

import fcntl
import json
import sys
import time
from typing import Any

import covey

EFFECTS, TAKES = sys.argv[1], float(sys.argv[2])

# It does one task at a time, and leaves the others to workers that are free.
agent = covey.Agent(concurrency=1)


def once(key: str, effect: Any) -> Any:
    """Stores the result under its key unless the key exists. Returns the stored result."""
    with open(EFFECTS, "a+b") as log:
        fcntl.flock(log, fcntl.LOCK_EX)
        log.seek(0)
        lines, _, torn = log.read().rpartition(b"\n")
        if torn:
            # A writer died in the middle of this line, so its task counts as not done.
            log.truncate(len(lines) + bool(lines))
        for line in lines.splitlines():
            there, done = line.split(b"\t", 1)
            if there.decode() == key:
                return json.loads(done)
        log.write(f"{key}\t{json.dumps(effect)}\n".encode())
        return effect


@agent.handle("work")
def work(params: Any) -> Any:
    time.sleep(TAKES)
    return once(covey.current_call().key or "by hand", {"did": params, "agent": agent.name})


agent.run()
