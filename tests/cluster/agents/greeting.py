"""Answers every call with a greeting."""

import json, sys

for line in sys.stdin:
    message = json.loads(line)
    if "id" in message:
        answer = {"jsonrpc": "2.0", "id": message["id"], "result": "Hello!"}
        print(json.dumps(answer), flush=True)
