"""Uses Home Assistant, Gitea and WordPress as a browser and `git` do.

    clients.py set-up COMPUTER    creates the accounts, and uses each app once
    clients.py use COMPUTER...    uses each app at each address, while these computers are on

A visit logs in, writes a note, and reads back the notes of all visits so far. Only the wait for the
login page is repeated; any later error fails the test. The current folder has the trusted
certificates in `root.pem`, and keeps the lists of notes.
"""

import base64
import http.client
import json
import os
import re
import socket
import ssl
import struct
import subprocess
import sys
import tempfile
import time
import traceback
import urllib.error
import urllib.request
from pathlib import Path
from urllib.parse import urlencode, urlsplit

USER, PASSWORD, EMAIL = "ann", "seven-geese-cross", "ann@example.org"
ROOTS = Path("root.pem").resolve()
# Limits for a busy machine. They only end a test that hangs.
REQUEST_TIMEOUT_S = 120
START_TIMEOUT_S = 300

system_lookup = socket.getaddrinfo


def lookup(host, *arguments, **options):
    """Like `getaddrinfo`, with multicast DNS for `.local` (RFC 6762, section 5.1)."""
    if host.endswith(".local"):
        labels = b"".join(bytes([len(label)]) + label.encode() for label in host.split("."))
        query = struct.pack("!6H", 7, 0, 1, 0, 0, 0) + labels + struct.pack("!B2H", 0, 1, 1)
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(10)
            udp.sendto(query, ("224.0.0.251", 5353))
            # Type A, class IN, any lifetime, and four bytes of data.
            record = re.search(rb"\x00\x01[\x00\x80]\x01.{4}\x00\x04(.{4})", udp.recv(1500), re.S)
        host = socket.inet_ntoa(record[1])

    return system_lookup(host, *arguments, **options)


class Browser:
    """A new browser profile that stays at one origin."""

    def __init__(self, origin):
        self.origin = origin
        self.address = urlsplit(origin)
        self.port = self.address.port or 443
        self.tls = ssl.create_default_context(cafile=ROOTS)
        self.opener = urllib.request.build_opener(
            urllib.request.HTTPCookieProcessor(), urllib.request.HTTPSHandler(context=self.tls)
        )

    def request(self, path, body=None, headers=None):
        headers = {"User-Agent": "Mozilla/5.0", "Referer": f"{self.origin}/", **(headers or {})}
        if body is not None:
            headers["Origin"] = self.origin

        request = urllib.request.Request(self.origin + path, body, headers)
        try:
            with self.opener.open(request, timeout=REQUEST_TIMEOUT_S) as response:
                self.assert_own(response.url)
                return response.read().decode()
        except urllib.error.HTTPError as error:
            raise OSError(f"{error.url}: {error.code} {error.read()[:300]}") from None

    def post_form(self, path, **fields):
        return self.request(path, urlencode(fields).encode())

    def post_json(self, path, **fields):
        headers = {"Content-Type": "application/json"}
        return json.loads(self.request(path, json.dumps(fields).encode(), headers))

    def assert_own(self, url):
        """Checks that the app has seen the scheme, host and port that this browser uses."""
        assert url.startswith(f"{self.origin}/"), f"{url} leads away from {self.origin}"

    def await_page(self, path, deadline):
        while True:
            try:
                return self.request(path)
            except (OSError, http.client.HTTPException):
                if time.monotonic() > deadline:
                    raise
                time.sleep(1)


class WebSocket:
    """A client for JSON messages of less than 64 KiB (RFC 6455)."""

    def __init__(self, browser, path):
        host = browser.address.hostname
        self.socket = socket.create_connection((host, browser.port), REQUEST_TIMEOUT_S)
        if browser.address.scheme == "https":
            self.socket = browser.tls.wrap_socket(self.socket, server_hostname=host)
        self.input = self.socket.makefile("rb")

        key = base64.b64encode(os.urandom(16)).decode()
        self.socket.sendall(
            f"GET {path} HTTP/1.1\r\nHost: {browser.address.netloc}\r\nOrigin: {browser.origin}\r\n"
            "Connection: Upgrade\r\nUpgrade: websocket\r\n"
            f"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: {key}\r\n\r\n".encode()
        )
        status = self.input.readline()
        assert b" 101 " in status, status
        http.client.parse_headers(self.input)

    def receive(self):
        _, length = self.input.read(2)
        if length == 126:
            (length,) = struct.unpack("!H", self.input.read(2))
        return json.loads(self.input.read(length))

    def exchange(self, **message):
        # With the padding, every length takes two bytes. A mask of zeros leaves the text as it is.
        text = json.dumps(message).encode().ljust(126)
        self.socket.sendall(struct.pack("!BBHI", 0x81, 0x80 | 126, len(text), 0) + text)
        return self.receive()


class HomeAssistant:
    """A note is a setting of the user, which the web page saves over its WebSocket."""

    name, port, login_page = "homeassistant", 8123, "/auth/authorize"

    def set_up(self, browser):
        account = dict(name=USER, username=USER, password=PASSWORD, language="en")
        browser.post_json("/api/onboarding/users", client_id=f"{browser.origin}/", **account)

    def log_in(self, browser):
        client = f"{browser.origin}/"
        flow = browser.post_json(
            "/auth/login_flow", client_id=client, redirect_uri=client, handler=["homeassistant", None]
        )
        login = browser.post_json(
            f"/auth/login_flow/{flow['flow_id']}", client_id=client, username=USER, password=PASSWORD
        )
        tokens = browser.post_form(
            "/auth/token", client_id=client, grant_type="authorization_code", code=login["result"]
        )
        return json.loads(tokens)["access_token"]

    def visit(self, browser, note):
        token = self.log_in(browser)
        browser.request("/api/states", headers={"Authorization": f"Bearer {token}"})

        connection = WebSocket(browser, "/api/websocket")
        assert connection.receive()["type"] == "auth_required"
        assert connection.exchange(type="auth", access_token=token)["type"] == "auth_ok"
        connection.exchange(id=1, type="frontend/set_user_data", key=note, value=True)
        return set(connection.exchange(id=2, type="frontend/get_user_data")["result"]["value"])


class Gitea:
    """A note is an issue in the database, and a file that `git` pushes."""

    name, port, login_page = "gitea", 3000, "/user/login"

    def set_up(self, browser):
        account = dict(user_name=USER, email=EMAIL, password=PASSWORD, retype=PASSWORD)
        self.submit(browser, "/user/sign_up", **account)
        self.submit(browser, "/repo/create", uid=1, repo_name="notes", private="on")

    def submit(self, browser, path, **fields):
        token = re.search(r"csrfToken: '([^']*)'", browser.request(path))[1]
        return browser.post_form(path, _csrf=token, **fields)

    def visit(self, browser, note):
        self.submit(browser, self.login_page, user_name=USER, password=PASSWORD)
        self.submit(browser, f"/{USER}/notes/issues/new", title=note)
        files = self.push(browser, note)

        issues = json.loads(browser.request(f"/{USER}/notes/issues/search?limit=50"))
        browser.assert_own(issues[0]["html_url"])
        return files & {issue["title"] for issue in issues}

    def push(self, browser, note):
        """Pushes a new file, and returns the files of a fresh clone."""
        host = browser.address.hostname
        ip = lookup(host, None, socket.AF_INET)[0][4][0]
        remote = browser.origin.replace("//", f"//{USER}:{PASSWORD}@") + f"/{USER}/notes.git"

        # The file exceeds the buffer, so the request is chunked, as that of any large push is.
        script = f"""
            git config --global user.name {USER}
            git config --global user.email {EMAIL}
            git config --global http.curloptResolve {host}:{browser.port}:{ip}
            git config --global http.postBuffer 65536
            git clone --quiet {remote} first
            head -c 100000 /dev/urandom > first/{note}
            git -C first add {note}
            git -C first commit --quiet --message {note}
            git -C first push --quiet origin HEAD:main
            git clone --quiet {remote} second
            ls second"""
        with tempfile.TemporaryDirectory() as folder:
            variables = {"PATH": os.environ["PATH"], "HOME": folder, "GIT_SSL_CAINFO": ROOTS}
            files = subprocess.check_output(
                ["sh", "-ec", script], cwd=folder, env=variables, text=True, timeout=REQUEST_TIMEOUT_S
            )
        return set(files.split())


class WordPress:
    """A note is an upload, which has a row in MariaDB and a file in another volume."""

    name, port, login_page = "wordpress", 8080, "/wp-login.php"

    def set_up(self, browser):
        account = dict(user_name=USER, admin_password=PASSWORD, admin_password2=PASSWORD)
        browser.post_form("/wp-admin/install.php?step=2", admin_email=EMAIL, **account)

    def visit(self, browser, note):
        page = browser.post_form(self.login_page, log=USER, pwd=PASSWORD, testcookie=1)
        assert "Dashboard" in page, page

        headers = {
            "X-WP-Nonce": browser.request("/wp-admin/admin-ajax.php?action=rest-nonce"),
            "Content-Type": "text/plain",
            "Content-Disposition": f"attachment; filename={note}.txt",
        }
        browser.request("/?rest_route=/wp/v2/media", note.encode(), headers)

        notes = set()
        for upload in json.loads(browser.request("/?rest_route=/wp/v2/media&per_page=100")):
            browser.assert_own(upload["source_url"])
            notes.add(browser.request(urlsplit(upload["source_url"]).path))
        return notes


def origins(app, computers):
    """Yields each address of an app. Covey is never told the host names in `example.org`."""
    # No computer forwards a port of the host's network, so it exists only where the app runs.
    is_forwarded = not isinstance(app, HomeAssistant)
    for name in [*(computers if is_forwarded else computers[:1]), "floating"]:
        host = f"{name}.example.org"
        yield f"http://{socket.gethostbyname(host)}:{app.port}"
        yield f"http://{host}:{app.port}"

    yield f"https://{app.name}.home.example.org"
    yield f"http://{app.name}.local:{app.port}"
    if is_forwarded:
        yield f"https://{app.name}.local:4704"


def visit(app, origin, deadline):
    """Adds a note, and checks that the app has all notes. Returns their number."""
    browser = Browser(origin)
    browser.await_page(app.login_page, deadline)

    record = Path(f"{app.name}.notes")
    note = f"note-{time.time_ns()}"
    expected = {note, *record.read_text().split()}
    missing = expected - app.visit(browser, note)
    assert not missing, f"{missing} of {len(expected)} notes are missing"

    record.write_text("\n".join(expected))
    return len(expected)


def set_up(app, origin):
    deadline = time.monotonic() + START_TIMEOUT_S
    browser = Browser(origin)
    browser.await_page(app.login_page, deadline)
    app.set_up(browser)

    Path(f"{app.name}.notes").write_text("")
    visit(app, origin, deadline)


def use(app, computers):
    """Visits each address, and returns a report for each visit that has failed."""
    deadline = time.monotonic() + START_TIMEOUT_S
    failures = []
    for origin in origins(app, computers):
        try:
            print(f"{app.name} has {visit(app, origin, deadline)} notes at {origin}")
        except Exception:
            failures.append(f"{app.name} at {origin}: {traceback.format_exc()}")
    return failures


def main(command, *computers):
    socket.getaddrinfo = lookup

    failures = []
    for app in [HomeAssistant(), Gitea(), WordPress()]:
        if command == "set-up":
            set_up(app, next(origins(app, computers)))
        else:
            failures += use(app, computers)

    if failures:
        sys.exit("\n".join(failures))


if __name__ == "__main__":
    main(*sys.argv[1:])
