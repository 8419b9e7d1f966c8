#!/usr/bin/env python3
"""An MCP server in Python, without any package: it rolls dice.

Every assistant and every computer of the cluster uses the same process:

    covey start dice --mcp -- python3 server.py
    covey agent call dice roll '{"dice": 2}'
"""

import json
import os
import random
import sys

TOOLS = [
    {
        "name": "roll",
        "description": "Roll some dice.",
        "inputSchema": {
            "type": "object",
            "properties": {
                "dice": {"type": "integer", "minimum": 1, "description": "How many"},
                "sides": {"type": "integer", "minimum": 2, "default": 6},
            },
            "required": ["dice"],
        },
    },
    {
        "name": "where",
        "description": "Tell which computer rolls the dice, by its id.",
        "inputSchema": {"type": "object"},
    },
]


def roll(dice, sides=6):
    return " ".join(str(random.randint(1, sides)) for _ in range(dice))


def where():
    return os.environ.get("COVEY_NODE", "here")


def call(name, arguments):
    """Calls a tool. An error is returned as a result, so that the assistant can correct it."""
    try:
        text, failed = {"roll": roll, "where": where}[name](**arguments), False
    except (KeyError, TypeError) as error:
        text, failed = f"this tool cannot be called so: {error}", True
    return {"content": [{"type": "text", "text": text}], "isError": failed}


def answer(method, params):
    if method == "initialize":
        return {
            "protocolVersion": params["protocolVersion"],
            "capabilities": {"tools": {}},
            "serverInfo": {"name": "dice", "version": "1"},
        }
    if method == "tools/list":
        return {"tools": TOOLS}
    if method == "tools/call":
        return call(params["name"], params.get("arguments") or {})
    return {} if method == "ping" else None


for line in sys.stdin:
    request = json.loads(line)
    if "id" not in request:
        continue
    result = answer(request["method"], request.get("params") or {})
    reply = {"result": result}
    if result is None:
        reply = {"error": {"code": -32601, "message": f"there is no method {request['method']}"}}
    print(json.dumps({"jsonrpc": "2.0", "id": request["id"], **reply}), flush=True)
