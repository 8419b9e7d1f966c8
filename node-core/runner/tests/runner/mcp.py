"""An MCP server for tests: `echo` reports progress and answers, `wait` never answers."""

import json
import sys


def send(message):
    print(json.dumps({"jsonrpc": "2.0", **message}), flush=True)


for line in sys.stdin:
    request = json.loads(line)
    ident, method, params = request.get("id"), request["method"], request.get("params", {})
    if method == "initialize":
        send({"id": ident, "result": {"capabilities": {"tools": {}}}})
    elif method == "notifications/cancelled":
        print(f"cancelled {waiting.pop(params['requestId'])}", file=sys.stderr, flush=True)
    elif method == "notifications/initialized":
        waiting = {}
        send({"method": "notifications/message", "params": {"level": "info", "data": "opened"}})
    elif params["name"] == "wait":
        waiting[ident] = params["arguments"]
        print(f"waits for {params['arguments']}", file=sys.stderr, flush=True)
    else:
        token = params["_meta"]["progressToken"]
        progress = {"progressToken": token, "progress": 1}
        send({"method": "notifications/progress", "params": progress})
        send({"id": ident, "result": {"echo": params["arguments"]}})
