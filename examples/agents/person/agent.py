#!/usr/bin/env python3
"""A Covey agent that represents people in sessions: it asks them, and passes their answers on.

An id of a node as argument addresses the user of that computer alone:

    agent.py 5f0c…
"""

import json
import os
import sys
import time

# Calls that wait for people: by the id of the request to the node, with the parser of the answer.
waiting = {}


def vote(body):
    """session.vote: asks a person to choose an option."""
    return {"options": body["options"]}, lambda answer: {"option": answer}


def weigh(body):
    """session.weigh: asks a person for a vote and a confidence."""
    percent = {"type": "integer", "minimum": 0, "maximum": 100}
    fields = {"vote": percent, "confidence": percent}
    return {"schema": {"properties": fields, "required": ["vote"]}}, lambda answer: answer


METHODS = {"session.vote": vote, "session.weigh": weigh}


def send(message):
    print(json.dumps({"jsonrpc": "2.0", **message}), flush=True)


def ask(call, params):
    """Asks people until the deadline of the session; a repeated call finds the same question."""
    form, convert = METHODS[call["method"]](params["body"])
    left_ms = int(params["deadline"] - time.time() * 1_000)
    key = f"{params['session']}/{params['round']}/{os.environ.get('COVEY_AGENT', '')}"
    text = params["subject"] or f"Session {params['session']}"
    question = {"question": text, "timeout_ms": max(left_ms, 1_000), "key": key[:64]}
    if sys.argv[1:]:
        question["node"] = sys.argv[1]
    waiting[key] = (call["id"], convert)
    send({"id": key, "method": "person.ask", "params": {**question, **form}})


def pass_on(reply):
    """Handles the node's response, which has the person's answer unless the question expired."""
    ident, convert = waiting.pop(reply["id"])
    answer = reply.get("result", {}).get("answer")
    if answer is None:
        text = reply.get("error", {}).get("message", "nobody answered in time")
        send({"id": ident, "error": {"code": -32000, "message": text}})
    else:
        send({"id": ident, "result": convert(answer)})


for line in sys.stdin:
    message = json.loads(line)
    method = message.get("method")
    if method == "shutdown":
        break
    if method is None:
        pass_on(message)
    elif method in METHODS:
        ask(message, message["params"])
    elif method == "initialize":
        send({"id": message["id"], "result": {}})
    elif "id" in message:
        error = {"code": -32601, "message": f"there is no method {method}"}
        send({"id": message["id"], "error": error})
