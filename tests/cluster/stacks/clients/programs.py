"""Clients other than a browser. Prints their answers as JSON: {ADDRESS: {CLIENT: ANSWER}}.

`programs.py IP:PORT...` uses the app at each address, with TLS at port 443.
`programs.py --pages PANEL_LINK PORT` imitates web pages at the services on loopback.
"""

import json
import re
import socket
import ssl
import sys
from urllib.parse import urlsplit

SITE = "wiki.home.example.org"
BROWSER = "User-Agent: Mozilla/5.0"
CLIENTS = {
    "app with its own origin": ["Origin: app://obsidian.md", "x-ODD-case: 1"],
    "browser extension": [BROWSER, "Origin: chrome-extension://abc", "Sec-Fetch-Site: none"],
    "user's proxy": [BROWSER, "X-Forwarded-For: 10.77.0.99", "X-Forwarded-Proto: https"],
    "WebSocket": [
        "Origin: https://dashboard.example.net",
        "Connection: Upgrade",
        "Upgrade: websocket",
        "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==",
    ],
}


def exchange(address, start, headers, body=""):
    """Returns the status, and the body or the echo of a WebSocket."""
    ip, port = address.split(":")
    if body:
        headers = [*headers, f"Content-Length: {len(body)}"]
    try:
        stream = socket.create_connection((ip, int(port)), timeout=5)
        if port == "443":
            stream = ssl._create_unverified_context().wrap_socket(stream, server_hostname=SITE)
        stream.sendall("\r\n".join([f"{start} HTTP/1.1", *headers, "", body]).encode())

        reader = stream.makefile("rb")
        head = ""
        while (line := reader.readline().decode()).strip():
            head += line.lower()
        status = head[9:12]
        if status == "101":
            stream.sendall(b"\x81\x84\0\0\0\0ping")
            return status, reader.read(6)[2:].decode()
        length = re.search(r"content-length: (\d+)", head)
        return status, reader.read(int(length[1]) if length else 0).decode()
    except OSError as error:
        return str(error), ""


def use_app(address, client):
    is_proxy = address.endswith(":443")
    host = "wiki.example.net" if client == "user's proxy" else address
    headers = [f"Host: {SITE if is_proxy else host}", *CLIENTS[client]]
    start, body = ("GET /", "") if client == "WebSocket" else ("POST /a%2Fb?c", "text")
    status, echo = exchange(address, start, headers, body)

    # A port must pass each byte. A proxy may change the order and the case of headers, and
    # Covey traces some requests.
    if is_proxy:
        echo = re.sub(r"(connection|traceparent): .*\n|(?<=x-forwarded-for: ).*", "", echo.lower())
        echo = "\n".join(sorted(echo.splitlines()))
    return f"{status} {echo.replace(address, 'ADDRESS')}"


def imitate_pages(port, start, headers=(), body=""):
    own, foreign = f"localhost:{port}", f"evil.example.com:{port}"
    pages = {"own page": (own, own), "foreign page": (own, foreign), "rebound": (foreign, foreign)}
    answers = {}
    for page, (host, origin) in pages.items():
        page_headers = [f"Host: {host}", f"Origin: http://{origin}", BROWSER, *headers]
        status, _ = exchange(f"127.0.0.1:{port}", start, page_headers, body)
        answers[page] = "refused" if status.startswith("4") else status
    return answers


if sys.argv[1] == "--pages":
    panel = urlsplit(sys.argv[2])
    token = panel.fragment.removeprefix("token=")
    login = [f"Authorization: Bearer {token}", "Content-Type: application/json"]
    table = {
        "the panel": imitate_pages(panel.port, "POST /api/command/agent.list", login, "{}"),
        "the models": imitate_pages(panel.port, "GET /v1/models"),
        "a port on loopback": imitate_pages(sys.argv[3], "GET /"),
    }
else:
    table = {at: {client: use_app(at, client) for client in CLIENTS} for at in sys.argv[1:]}
print(json.dumps(table))
