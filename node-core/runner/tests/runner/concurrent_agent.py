"""An agent that announces itself, keeps a state, and makes requests until its very end."""

import json
import os
import sys


def send(**message):
    print(json.dumps(message), flush=True)


def ask(times):
    """Sends all requests before it reads an answer, and returns the number of results."""
    for number in range(times):
        send(id=number, method="echo", params="x" * 200)
    return sum("result" in json.loads(input()) for _ in range(times))


secret = os.environ.get("API_TOKEN")
state = 0
unanswered = []

for line in sys.stdin:
    message = json.loads(line)
    method, params, ident = message["method"], message.get("params"), message.get("id")
    if method == "initialize":
        about = [params["keeps_state"], os.environ["COVEY_MESSAGES"]]
        methods = [{"name": "sell", "params": {"z": secret, "a": 1}}, {"name": "session.vote"}]
        send(id=ident, result=None if "plain" in sys.argv else {"concurrency": 2, "methods": methods})
    elif method == "about":
        send(id=ident, result=about)
    elif method == "ask":
        send(id=ident, result=ask(params))
    elif method == "raise":
        send(id=ident, error={"code": 1, "message": secret, "data": {"traceback": secret}})
    elif method == "until_shutdown":
        unanswered.append(ident)
    elif method == "add":
        state = (state if isinstance(state, list) else []) + [params]
    elif method == "set":
        state = params
        send(id=ident, result=None)
    elif method == "covey/restore":
        state = params["state"]
        send(id=ident, result=None)
    elif method == "covey/ready":
        state = state or "ready"
    elif method == "covey/snapshot" and params:
        send(id=ident, result=[state, params])
    elif method == "covey/snapshot" and state == "broken":
        send(id=ident, error={"code": 1, "message": "a set is no JSON"})
    elif method == "covey/snapshot":
        send(id=ident, result=state)
        if state == 1:
            state = 2
            send(method="covey/changed")
    elif method == "shutdown":
        for ident in unanswered:
            send(id=ident, result=ask(1))
        break
