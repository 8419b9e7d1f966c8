"""A web application that stores numbers in its current folder, and knows nothing of Covey.

`POST /cgi-bin/rows?N` adds a row, and `GET /cgi-bin/rows` lists all. The argument names the storage.
No storage syncs a write before the response.
"""

import ctypes
import mmap
import os
import sqlite3
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


class Database:
    """SQLite in WAL mode, which syncs only at its checkpoints."""

    def __init__(self):
        self.db = sqlite3.connect("rows.db", isolation_level=None, check_same_thread=False)
        self.db.executescript("""
            pragma journal_mode = wal;
            pragma synchronous = normal;
            create table if not exists rows (n integer primary key, text);
        """)
        verdict = self.db.execute("pragma integrity_check").fetchall()
        assert verdict == [("ok",)], verdict

    def add(self, row):
        self.db.execute("insert into rows values (?, hex(randomblob(100)))", [row])

    def rows(self):
        return [row for (row,) in self.db.execute("select n from rows")]


class Mapping:
    """A byte per row in a mapped file. A write raises no event, and seldom changes the file's time."""

    SIZE = 1 << 20

    def __init__(self):
        # Python's own `mmap` keeps a descriptor open, by which the file would be easier to find.
        call = ctypes.CDLL(None).mmap
        call.argtypes = [ctypes.c_void_p, ctypes.c_size_t] + [ctypes.c_int] * 3 + [ctypes.c_long]
        call.restype = ctypes.POINTER(ctypes.c_ubyte * self.SIZE)

        file = os.open("rows.map", os.O_RDWR | os.O_CREAT)
        os.ftruncate(file, self.SIZE)
        access = mmap.PROT_READ | mmap.PROT_WRITE
        self.flags = call(None, self.SIZE, access, mmap.MAP_SHARED, file, 0).contents
        os.close(file)

    def add(self, row):
        self.flags[row] = 1

    def rows(self):
        return [row for row, flag in enumerate(bytes(self.flags)) if flag]


class Flood(Database):
    """The database, and a file per row. Some files are created while the queue of inotify is full."""

    def __init__(self):
        super().__init__()
        self.capacity = int(Path("/proc/sys/fs/inotify/max_queued_events").read_text())
        # The kernel merges an event with the previous one if both are the same.
        self.noise = [os.open(name, os.O_WRONLY | os.O_CREAT) for name in ["tick", "tock"]]

    def add(self, row):
        if row % 4 == 0:
            for _ in range(self.capacity):
                for file in self.noise:
                    os.pwrite(file, b"x", 0)

        super().add(row)
        # A folder whose creation was missed must also be watched afterwards.
        self.path(row).parent.mkdir(parents=True, exist_ok=True)
        self.path(row).write_text("row")

    def rows(self):
        paths = {row: self.path(row) for row in super().rows()}
        return [row for row, path in paths.items() if path.exists() and path.read_text() == "row"]

    def path(self, row):
        return Path(f"files/{row // 8}/{row}")


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    # With a buffer, head and body leave in one packet.
    wbufsize = -1

    def do_GET(self):
        with lock:
            rows = storage.rows()
        self.respond("".join(f"{row}\n" for row in rows) + "end")

    def do_POST(self):
        with lock:
            storage.add(int(self.path.partition("?")[2]))
        self.respond("end")

    def respond(self, text):
        self.send_response(200)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


storage = {"sqlite": Database, "mmap": Mapping, "flood": Flood}[sys.argv[1]]()
lock = threading.Lock()
ThreadingHTTPServer.request_queue_size = 256
ThreadingHTTPServer(("127.0.0.1", int(os.environ["PORT"])), Handler).serve_forever()
