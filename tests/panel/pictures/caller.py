"""Stand-in for an agent on the map of calls: `caller.py SECONDS [CALLEE...]`.

It takes SECONDS for each call, and calls each CALLEE. With RATE, it also works unasked.
"""

import os
import sys
import threading
import time

import covey

agent = covey.Agent()


@agent.method
def work() -> None:
    time.sleep(float(sys.argv[1]))
    for callee in sys.argv[2:]:
        covey.call(callee, "work")


@agent.background
def keep_working() -> None:
    while "RATE" in os.environ:
        threading.Thread(target=work, daemon=True).start()
        time.sleep(1 / float(os.environ["RATE"]))


agent.run()
