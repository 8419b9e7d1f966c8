"""Calls ten servers from each of a hundred clients. Half of them are killed, and the others call again
after a restart of their node."""

import json
import pathlib
import subprocess
import time

PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
SERVERS = range(10)


def ask(client, number):
    params = {"name": f"s{number}__roll", "arguments": {"dice": 1}}
    request = {"jsonrpc": "2.0", "id": number, "method": "tools/call", "params": params}
    client.stdin.write(json.dumps(request) + "\n")
    client.stdin.flush()


def answer(client):
    return json.loads(client.stdout.readline())


clients = [subprocess.Popen(["covey", "mcp", "--all"], **PIPES) for _ in range(100)]
for client in clients:
    for number in SERVERS:
        ask(client, number)
for client in clients:
    for _ in SERVERS:
        found = answer(client)
        assert not found["result"]["isError"], found
for client in clients[::2]:
    client.kill()
pathlib.Path("called").touch()
while not pathlib.Path("restarted").exists():
    time.sleep(0.1)
for client in clients[1::2]:
    ask(client, 0)
    while "error" in answer(client):
        time.sleep(0.1)
        ask(client, 0)
    client.stdin.close()
for client in clients:
    client.wait()
assert all(client.returncode == 0 for client in clients[1::2])
pathlib.Path("ended").touch()
