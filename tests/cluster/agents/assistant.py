"""Calls the tool `dice__where` through `covey mcp` until its server has moved twice."""

import json
import pathlib
import subprocess

COMMAND = ["covey", "mcp", "dice:where", "--covey", "read", "--name", "editor"]
client = subprocess.Popen(COMMAND, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
answers = {}
asked = 0


def ask(method, **params):
    global asked
    asked += 1
    request = {"jsonrpc": "2.0", "id": asked, "method": method, "params": params}
    client.stdin.write(json.dumps(request) + "\n")
    client.stdin.flush()
    return asked


def answer(ident):
    while ident not in answers:
        message = json.loads(client.stdout.readline())
        answers[message.get("id")] = message
    return answers.pop(ident)


def tools():
    return [tool["name"] for tool in answer(ask("tools/list"))["result"]["tools"]]


start = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "a"}}
assert answer(ask("initialize", **start))["result"]["protocolVersion"] == "2025-06-18"
while "dice__where" not in tools():
    pass
assert "dice__roll" not in tools(), "the list has a tool outside of the scope"
refusal = answer(ask("tools/call", name="dice__roll", arguments={"dice": 1}))
assert "does not offer" in refusal["error"]["message"], refusal

places, lost = [], []
while len(places) < 3:
    call = ask("tools/call", name="dice__where", arguments={})
    assert "dice__where" in tools(), "the list lacks a tool"
    found = answer(call)
    if "error" in found:
        lost.append(found["error"]["message"])
        continue
    place = found["result"]["content"][0]["text"]
    if [place] != places[-1:]:
        places.append(place)
        pathlib.Path(f"place-{len(places)}").touch()

client.stdin.close()
assert client.wait() == 0
# One call may be under way at the move, the restart and the loss.
assert len(lost) <= 3 and all("may have been executed" in text for text in lost), lost
