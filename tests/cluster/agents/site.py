"""Web service that names its node, and echoes what follows an upgrade.

The answer to `/endless` ends when the client leaves; `/left` is the number of those clients.
`/status/404` is answered with that status.
After `/break/500`, so is `/`.
A request to `/drop` gets no answer; `/dropped` is the number of those requests.
`/headers` lists the headers of the request, and `/odd` has headers that only lenient clients read.
A POST request to `/small` is refused before its body.
With the argument `::1`, the service listens at that address alone.
`/upload` is the state of the latest PUT request, which has a chunked body: open, complete or aborted.

At a port named `echo`, it sends back its node and all that it received until the client closed its
half of the connection.
"""

import os
import socket
import sys
import time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from socketserver import StreamRequestHandler, ThreadingTCPServer
from threading import Thread


class Site(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    left = 0
    dropped = 0
    status = 200
    upload = ""

    def do_GET(self):
        if "Upgrade" in self.headers:
            return self.echo()
        if self.path == "/endless":
            return self.endless()
        if self.path.startswith("/status/"):
            return self.answer(b"", int(self.path.removeprefix("/status/")))
        if self.path.startswith("/break/"):
            Site.status = int(self.path.removeprefix("/break/"))
            return self.answer(b"")
        if self.path == "/left":
            return self.answer(str(Site.left).encode())
        if self.path == "/drop":
            return self.drop()
        if self.path == "/dropped":
            return self.answer(str(Site.dropped).encode())
        if self.path == "/headers":
            return self.answer(str(self.headers).lower().encode())
        if self.path == "/odd":
            head = b"Set-Cookie: a=b\r\n" * 120 + b"Spaced : a\r\nFolded: a\r\n b\r\n"
            return self.wfile.write(b"HTTP/1.1 200 OK\r\n" + head + b"Content-Length: 0\r\n\r\n")
        if self.path == "/upload":
            return self.answer(Site.upload.encode())
        self.answer(os.environ["COVEY_NODE"].encode(), Site.status)

    def handle_expect_100(self):
        return self.path == "/small" or super().handle_expect_100()

    def do_POST(self):
        if self.path == "/small":
            self.close_connection = True
            return self.answer(b"", 413)
        length = int(self.headers["Content-Length"])
        count = 0
        while count < length:
            count += len(self.rfile.read(min(65536, length - count)))
        if self.path == "/drop":
            return self.drop()
        self.answer(str(count).encode())

    def do_PUT(self):
        Site.upload = "open"
        complete = b"0\r\n" in self.rfile
        Site.upload = "complete" if complete else "aborted"
        self.close_connection = True
        self.answer(b"")

    def drop(self):
        Site.dropped += 1
        self.close_connection = True

    def answer(self, body, status=200):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def echo(self):
        self.send_response(101)
        self.send_header("Connection", "upgrade")
        self.send_header("Upgrade", self.headers["Upgrade"])
        self.end_headers()
        self.close_connection = True
        while data := self.rfile.read1(65536):
            self.wfile.write(data)

    def endless(self):
        self.send_response(200)
        self.send_header("Connection", "close")
        self.end_headers()
        try:
            while True:
                self.wfile.write(b"more\n")
                time.sleep(0.01)
        except OSError:
            Site.left += 1

    def log_message(self, *_):
        pass


class Echo(StreamRequestHandler):
    def handle(self):
        if received := self.rfile.read():
            self.wfile.write(os.environ["COVEY_NODE"].encode() + b" " + received)


if "PORT_ECHO" in os.environ:
    ThreadingTCPServer.allow_reuse_address = True
    echo = ThreadingTCPServer(("127.0.0.1", int(os.environ["PORT_ECHO"])), Echo)
    Thread(target=echo.serve_forever, daemon=True).start()

print("listening on", os.environ["PORT_WEB"], flush=True)
address = "127.0.0.1"
if "::1" in sys.argv:
    address, ThreadingHTTPServer.address_family = "::1", socket.AF_INET6
ThreadingHTTPServer((address, int(os.environ["PORT_WEB"])), Site).serve_forever()
