"""Requests the apps of the household, as a device in its network does.

    clients.py set-up ADDRESS              installs WordPress, and waits until all apps answer
    clients.py await ADDRESS [STACK...]    waits until the apps of these stacks, or of all, answer

An answer counts only if it has a text of the app, because a proxy also answers for a missing app.
"""

import http.client
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlencode

# Limits for a busy machine. They only end a run that hangs.
START_TIMEOUT_S = 480
RESPONSE_TIMEOUT_S = 60
# TCP repeats an unanswered connection attempt at growing intervals, which would add to the wait.
CONNECT_TIMEOUT_S = 0.5
# More frequent requests would take CPU time from the apps that are starting.
RETRY_INTERVAL_S = 0.5

BLOG_TITLE = "Notes from home"
BLOG = {"port": 80, "host": "blog.home.arpa"}
SITE = {"port": 8080}

command, address, *selected = sys.argv[1:]


def connect(port):
    connection = socket.create_connection((address, port), CONNECT_TIMEOUT_S)
    connection.settimeout(RESPONSE_TIMEOUT_S)
    return connection


def page(text, path, port, host=None, form=None):
    """Returns a check that requests `path`, and expects `text` in the response."""

    def check():
        client = http.client.HTTPConnection(host or address, port)
        with connect(port) as client.sock:
            headers = {"Content-Type": "application/x-www-form-urlencoded"} if form else {}
            client.request("POST" if form else "GET", path, form and urlencode(form), headers)
            response = client.getresponse()
            body = response.read().decode(errors="replace")

        if response.status != 200 or text not in body:
            raise OSError(f"port {port}, {path}: {response.status} {body[:200]!r}")

    return check


def reply(expected, message, port):
    """Returns a check that sends `message` over TCP, and expects the reply `expected`."""

    def check():
        with connect(port) as connection:
            connection.sendall(message)
            received = connection.recv(len(expected))

        if received != expected:
            raise OSError(f"port {port}: {received!r}")

    return check


MQTT_CONNECT, MQTT_ACCEPTED = b"\x10\x0c\x00\x04MQTT\x04\x02\x00\x3c\x00\x00", b"\x20\x02\x00\x00"

# The title comes from the database and through the proxy, so this one check covers three stacks.
blog = page(BLOG_TITLE, "/", **BLOG)
CHECKS = {
    "proxy": [blog],
    "db": [blog],
    "blog": [blog],
    "gitea": [page("Gitea", "/explore/repos", 80, "git.home.arpa")],
    "site": [page(BLOG_TITLE, "/", **SITE), reply(b"+PONG", b"PING\r\n", 6379)],
    "prometheus": [page("Ready", "/-/ready", 9090)],
    "homeassistant": [
        page("Home Assistant", "/manifest.json", 8123),
        reply(MQTT_ACCEPTED, MQTT_CONNECT, 1883),
    ],
    "syncthing": [page("Syncthing", "/", 8384)],
    "transmission": [page("Transmission", "/transmission/web/", 9091)],
    "minidlna": [page("MiniDLNA", "/", 8200)],
}


def await_check(check):
    deadline = time.monotonic() + START_TIMEOUT_S
    while True:
        try:
            return check()
        except (OSError, http.client.HTTPException):
            if time.monotonic() > deadline:
                raise
        time.sleep(RETRY_INTERVAL_S)


def await_stacks(stacks):
    """Waits for all checks at the same time, and prints the time that each stack has taken."""
    start = time.monotonic()

    def time_check(check):
        await_check(check)
        return time.monotonic() - start

    checks = list({check for stack in stacks for check in CHECKS[stack]})
    with ThreadPoolExecutor(len(checks)) as pool:
        seconds = dict(zip(checks, pool.map(time_check, checks)))

    times = sorted((max(seconds[check] for check in CHECKS[stack]), stack) for stack in stacks)
    print(", ".join(f"{stack} {wait:.0f} s" for wait, stack in times), file=sys.stderr)


def install_wordpress(server):
    form = {
        "weblog_title": BLOG_TITLE,
        "user_name": "ann",
        "admin_email": "ann@example.org",
        "admin_password": "seven-geese-cross",
        "admin_password2": "seven-geese-cross",
    }

    # Both the first response and that to a repeated request link to the login page.
    await_check(page("wp-login.php", "/wp-admin/install.php?step=2", form=form, **server))


if command == "set-up":
    install_wordpress(BLOG)
    install_wordpress(SITE)

await_stacks(selected or CHECKS)
