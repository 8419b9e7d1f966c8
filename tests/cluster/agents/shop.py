"""The ticket shop of `libraries/rust/examples/shop.rs` in Python. It also serves as `prices`."""

import time

import covey

# The library's clock stands still, as in a paused virtual machine. After a freeze, the shop thus
# believes that it still holds the lock, and only the fence can stop its write.
time.clock_gettime = lambda clock: 0.0

agent = covey.Agent()
sold = covey.Variable("sold", default=0)


@agent.method
def price() -> int:
    return 25


@agent.method
def sell(seconds: float = 0) -> str:
    euros = covey.call("prices", "price")
    with covey.lock("seats", lease=4):
        seat = sold.get() + 1
        print(f"holding seat {seat}")
        time.sleep(seconds)
        sold.set(seat)
    return f"seat {seat} for {euros} euros"


agent.run()
