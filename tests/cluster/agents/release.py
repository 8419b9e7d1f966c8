"""Web service that answers with its variable RELEASE, and with the tables of its SQLite file.

With a data folder, each release adds a table of its name at the start.
The release `broken` exits after that, and `stuck` never listens.
`failing` saves each request of a client, and answers with status 500.
"""

import os
import sqlite3
import sys
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

RELEASE = os.environ["RELEASE"]


def migrate():
    if "COVEY_DATA" not in os.environ:
        return []
    with closing(sqlite3.connect(os.path.join(os.environ["COVEY_DATA"], "app.db"))) as database:
        database.execute(f"CREATE TABLE IF NOT EXISTS {RELEASE} (id)")
        database.commit()
        return [name for (name,) in database.execute("SELECT name FROM sqlite_master")]


TABLES = migrate()
if RELEASE == "broken":
    sys.exit("no module named missing")
if RELEASE == "stuck":
    time.sleep(3600)


class Page(BaseHTTPRequestHandler):
    def do_GET(self):
        body = " ".join([RELEASE + ":", *TABLES]).encode()
        if RELEASE == "failing" and self.headers["User-Agent"] != "covey-probe":
            with open(os.path.join(os.environ["COVEY_DATA"], "requests"), "a") as requests:
                requests.write(self.path)
        self.send_response(500 if RELEASE == "failing" else 200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *arguments):
        pass


class Server(ThreadingHTTPServer):
    # Requests that waited at the gateway arrive at once.
    request_queue_size = 1024


Server(("127.0.0.1", int(os.environ["PORT"])), Page).serve_forever()
