"""A web service that tests drop on the window."""
import os
from wsgiref.simple_server import make_server


def page(_request, start):
    start("200 OK", [("Content-Type", "text/plain")])
    return [b"Hello!"]


make_server("127.0.0.1", int(os.environ["PORT"]), page).serve_forever()
