"""The agent that makes and times the calls of the area `agents`."""

import covey

import timing

agent = covey.Agent()


def call(body):
    return covey.acall("callee", "echo", body=body)


async def call_with_retries(body):
    """Repeats a call that was lost with its node, as Ray does with `max_task_retries`."""
    while True:
        try:
            return await call(body)
        except covey.Error as error:
            if error.code not in ("interrupted", "unreachable", "not_running", "no_answer"):
                raise


@agent.method
async def measure(node_pid: int) -> dict:
    """Returns the sample of one run, at whose end it kills the callee's node, `node_pid`."""
    callee_pid = await covey.acall("callee", "pid")
    sample = await timing.measure_calls(call)
    sample["recovery_ms"] = await timing.measure_recovery(call_with_retries, [node_pid, callee_pid])
    return sample


agent.run()
