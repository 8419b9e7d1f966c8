"""An agent that sends the changes of its list, and can be left in the middle of its work."""

import json
import sys


def send(**message):
    print(json.dumps(message), flush=True)


def append(cause, value):
    items.append(value)
    patch = [{"op": "add", "path": "/-", "value": value}]
    if len(items) == 1:
        patch = [{"op": "add", "path": "", "value": items}]
    return [{"call": cause, "patch": patch}]


items = []
is_restored = False

for line in sys.stdin:
    message = json.loads(line)
    method, params, ident = message.get("method"), message.get("params"), message.get("id")
    if method == "initialize":
        send(id=ident, result={"incremental": True, "concurrency": 8})
    elif method == "covey/restore":
        items, is_restored = params["state"], True
        send(id=ident, result=None)
    elif method == "add":
        changes = append(ident, params)
        send(id=ident, result=len(items), changes=changes)
    elif method == "list":
        send(id=ident, result=items)
    elif method == "begin":
        send(method="covey/changed", changes=append(ident, params))
    elif method == "publish":
        send(id="p", method="topic.publish", params={}, changes=append(ident, params))
        send(id="r", method="lease.renew", params={})
    elif method == "relay":
        for number in range(2):
            send(id=number, method="agent.call", params={"name": "other"}, call=ident)
        send(id=ident, result=None)
    elif method == "misfit":
        patch = [{"op": "add", "path": "/-", "value": "half"}, {"op": "remove", "path": "/99"}]
        send(id=ident, result=None, changes=[{"call": ident, "patch": patch}])
    elif method == "note" and (is_restored or not items):
        send(id=message["notice"], result=None, changes=append(message["notice"], params))
    elif method == "shutdown":
        send(method="covey/finished")
