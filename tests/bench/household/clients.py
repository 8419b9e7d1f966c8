"""Requests the apps of the household, as a device in its network does.

    clients.py set-up ADDRESS              installs WordPress, and waits until all apps answer
    clients.py await ADDRESS [STACK...]    waits until the apps of these stacks, or of all, answer
    clients.py upload ADDRESS COUNT        uploads files to `site`, and prints a record of them
    clients.py loss ADDRESS RECORD         prints the seconds of uploads that `site` has lost

An answer counts only if it has a text of the app, because a proxy also answers for a missing app.
"""

import http.client
import json
import socket
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from itertools import takewhile
from urllib.parse import urlencode

# Limits for a busy machine. They only end a run that hangs.
START_TIMEOUT_S = 480
RESPONSE_TIMEOUT_S = 60
# TCP repeats an unanswered connection attempt at growing intervals, which would add to the wait.
CONNECT_TIMEOUT_S = 0.5
# More frequent requests would take CPU time from the apps that are starting.
RETRY_INTERVAL_S = 0.5
UPLOAD_INTERVAL_S = 2

USER, PASSWORD = "ann", "seven-geese-cross"
BLOG_TITLE = "Notes from home"
BLOG = {"port": 80, "host": "blog.home.arpa"}
SITE = {"port": 8080}
MEDIA = "/?rest_route=/wp/v2/media"
FORM = {"Content-Type": "application/x-www-form-urlencoded"}

command, address, *arguments = sys.argv[1:]


def connect(port):
    connection = socket.create_connection((address, port), CONNECT_TIMEOUT_S)
    connection.settimeout(RESPONSE_TIMEOUT_S)
    return connection


def request(status, path, port, host=None, body=None, headers=None):
    """Returns the headers and the text of a response, which must have this `status`."""
    client = http.client.HTTPConnection(host or address, port)
    with connect(port) as client.sock:
        client.request("POST" if body else "GET", path, body, headers or {})
        response = client.getresponse()
        text = response.read().decode(errors="replace")

    if response.status != status:
        raise OSError(f"port {port}, {path}: {response.status} {text[:200]!r}")
    return response.headers, text


def page(text, path, port, host=None, form=None):
    """Returns a check that requests `path`, and expects `text` in the response."""

    def check():
        _, body = request(200, path, port, host, form and urlencode(form), form and FORM)
        if text not in body:
            raise OSError(f"port {port}, {path}: {body[:200]!r}")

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
        "user_name": USER,
        "admin_email": "ann@example.org",
        "admin_password": PASSWORD,
        "admin_password2": PASSWORD,
    }

    # Both the first response and that to a repeated request link to the login page.
    await_check(page("wp-login.php", "/wp-admin/install.php?step=2", form=form, **server))


def log_in():
    """Returns the headers with which WordPress accepts uploads."""
    form = urlencode({"log": USER, "pwd": PASSWORD})
    headers, _ = request(302, "/wp-login.php", body=form, headers=FORM, **SITE)
    session = {"Cookie": "; ".join(line.split(";")[0] for line in headers.get_all("Set-Cookie"))}

    _, nonce = request(200, "/wp-admin/admin-ajax.php?action=rest-nonce", headers=session, **SITE)
    return {**session, "X-WP-Nonce": nonce}


def upload(count):
    """Returns the time and the name of each confirmed upload, right after the last one."""
    session = await_check(log_in)
    start = time.monotonic()

    record = []
    for number in range(count):
        time.sleep(max(0, start + number * UPLOAD_INTERVAL_S - time.monotonic()))
        name = f"note-{time.time_ns()}"
        file = {"Content-Type": "text/plain", "Content-Disposition": f"inline; filename={name}.txt"}
        try:
            _, text = request(201, MEDIA, body=name, headers={**session, **file}, **SITE)
        except (OSError, http.client.HTTPException) as error:
            print(f"an upload is not confirmed: {error}", file=sys.stderr)
            continue
        record.append((time.monotonic() - start, json.loads(text)["slug"]))

    return record


def lost_seconds(record):
    """Returns the time from the last upload before the first missing one until the last of all."""
    newest = f"{MEDIA}&orderby=id&per_page=100&_fields=slug"
    _, text = await_check(lambda: request(200, newest, **SITE))
    present = {row["slug"] for row in json.loads(text)}

    times = [seconds for seconds, _ in record]
    kept = [seconds for seconds, _ in takewhile(lambda entry: entry[1] in present, record)]
    loss = times[-1] - (kept[-1] if kept else -UPLOAD_INTERVAL_S)

    amount = f"{loss:.1f} s" if kept else f"{loss:.1f} s OR MORE"
    print(f"MariaDB has kept {len(kept)} of {len(record)} uploads: {amount} lost", file=sys.stderr)
    return loss


if command == "upload":
    print(json.dumps(upload(int(arguments[0]))))
elif command == "loss":
    print(lost_seconds(json.loads(arguments[0])))
else:
    if command == "set-up":
        install_wordpress(BLOG)
        install_wordpress(SITE)
    await_stacks(arguments or CHECKS)
