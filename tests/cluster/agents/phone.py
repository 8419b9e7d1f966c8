"""Sends one request to port 4704, and prints the status and the body of the response.

The argument is a JSON object: `address`, `host`, `path`, and optionally `token`, `origin`, a `body`
to post, and `trusted`, a certificate in PEM. Without `trusted`, the request is plain HTTP.
"""

import json
import socket
import ssl
import sys
from http.client import HTTPConnection

request = json.loads(sys.argv[1])
connection = HTTPConnection(request["host"], 4704)
connection.sock = socket.create_connection((request["address"], 4704), 30)
if "trusted" in request:
    context = ssl.create_default_context(cadata=request["trusted"])
    context.verify_flags |= ssl.VERIFY_X509_STRICT
    connection.sock = context.wrap_socket(connection.sock, server_hostname=request["host"])
headers = {}
if "token" in request:
    headers["Authorization"] = "Bearer " + request["token"]
if "origin" in request:
    headers["Origin"] = request["origin"]
body = json.dumps(request["body"]).encode() if "body" in request else None
connection.request("POST" if body else "GET", request["path"], body, headers)
response = connection.getresponse()
content = response.read()
is_certificate = response.getheader("Content-Type") == "application/x-x509-ca-cert"
print(response.status, ssl.DER_cert_to_PEM_cert(content) if is_certificate else content.decode(), end="")
