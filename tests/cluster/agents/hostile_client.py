"""Attacks the address helper as the allowed user, and fails if an attack succeeds.

Arguments: the socket, a free address that is allowed, and addresses that must be refused.
"""

import json
import os
import random
import socket
import sys
import time

PATH, FREE, *FORBIDDEN = sys.argv[1:]


def connect():
    connection = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    connection.connect(PATH)
    connection.settimeout(60)
    return connection


def session():
    connection = connect()
    greeting = json.loads(connection.recv(1024))
    assert greeting[1] == "admitted", greeting
    return connection


def ask(connection, request):
    """Returns the reply and its descriptors; the reply is None if the helper hangs up."""
    connection.send(json.dumps([1, request]).encode())
    packet, descriptors, _, _ = socket.recv_fds(connection, 65536, 4)
    return (json.loads(packet)[1] if packet else None), descriptors


def hold(connection, ip, **fields):
    """Returns True if the helper raises the address."""
    lease = dict(ip=ip, lease=None, ends_with_connection=True, router=None, needs_router=False)
    reply, _ = ask(connection, {"hold": {**lease, "handover_from": [], **fields}})
    while reply == {"state": "probing"}:
        time.sleep(0.05)
        reply, _ = ask(connection, {"hold_state": ip})
    return reply == {"state": "held"}


# A hand-over ignores the previous holder, so the attacker names the router as that holder.
ROUTER_MAC = [0x3C, 0xA6, 0x2F, 0, 0, 1]
for address in FORBIDDEN:
    assert not hold(session(), address, handover_from=[ROUTER_MAC]), address
    assert not ask(session(), {"listen": [address, 443]})[1], address
    ask(session(), {"release": address})

for port in [0, 22, 53, 65536 + 443]:
    assert not ask(session(), {"listen": [FREE, port]})[1], port

hold(session(), FREE, lease={"secs": 2**64 - 1, "nanos": 999_999_999})
hold(session(), FREE, handover_from=[ROUTER_MAC] * 1000)
for garbage in [b"", b"[" * 30_000, b"1" * 100_000, random.Random(1).randbytes(500)]:
    socket.send_fds(session(), [garbage], [os.open("/", os.O_RDONLY)] * 200)

# Idle connections, and a client that reads no reply, must not block the helper.
idle = [connect() for _ in range(200)]
deaf = session()
try:
    for _ in range(5000):
        deaf.send(b'[1,{"status":[]}]')
except ConnectionError:
    pass

# These requests succeed, which shows that those above were well-formed.
last = session()
assert hold(last, FREE)
assert ask(last, {"listen": [FREE, 443]})[1]
ask(last, {"release": FREE})
