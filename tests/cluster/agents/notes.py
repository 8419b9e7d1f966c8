"""Web service of the generated histories. A POST writes a note, and a GET lists the notes.

A note is synced to a file in the current folder and to a SQLite database in the data folder. It is
then acknowledged in the folder `OUTSIDE`, which no fault reaches. At each start, the program reports
there any damage to its files.

With a folder as its argument, the program lists the notes in that copy of a data folder."""

import functools
import json
import os
import select
import shutil
import socket
import sqlite3
import sys
import tempfile
import time
from pathlib import Path

MODES = {"key": 0o600, "script": 0o750}
# Takes 40 seconds over a slow link.
UPLOAD_BYTES = 5_000_000


def read_notes(folder):
    """Reads a copy of the database, because even a reader changes the files of SQLite."""
    with tempfile.TemporaryDirectory() as copy:
        for path in folder.glob("notes.db*"):
            shutil.copy(path, copy)
        database = sqlite3.connect(f"{copy}/notes.db")
        database.execute("PRAGMA synchronous = OFF")
        if (verdict := database.execute("PRAGMA integrity_check").fetchall()) != [("ok",)]:
            raise sqlite3.DatabaseError(verdict)
        database.execute("CREATE TABLE IF NOT EXISTS notes (id)")
        notes = [id for (id,) in database.execute("SELECT id FROM notes ORDER BY rowid")]
        database.close()
        return notes


def write_durably(path, contents, flag=os.O_TRUNC, mode=0o644):
    with open(os.open(path, os.O_WRONLY | os.O_CREAT | flag, mode), "wb") as file:
        file.write(contents)
        file.flush()
        os.fsync(file.fileno())
    folder = os.open(path.parent, os.O_RDONLY)
    os.fsync(folder)
    os.close(folder)


def report(name, **fields):
    with open(outside / name, "a") as file:
        file.write(json.dumps({**fields, "computer": computer, "at": time.time()}) + "\n")


def check_files():
    try:
        notes = read_notes(data)
    except sqlite3.DatabaseError as error:
        report("damage", part="database", evidence=str(error))
        raise

    lines = journal.read_text().split() if journal.exists() else []
    if missing := [id for id in notes if str(id) not in lines]:
        report("damage", part="current_folder", evidence=f"{journal} lacks {missing}")

    modes = {path.name: path.stat().st_mode & 0o7777 for path in data.iterdir() if path.name in MODES}
    if notes and modes != MODES:
        report("damage", part="modes", evidence=f"{modes} instead of {MODES}")

    if film_receipt.exists() and not film.exists():
        report("damage", part="excluded_file", evidence=f"{film} is gone")


@functools.cache
def open_files():
    """Waits for the first note, since the model expects a start alone to change no file."""
    os.umask(0)
    for name, mode in MODES.items():
        write_durably(data / name, b"", os.O_APPEND, mode)

    film.parent.mkdir(exist_ok=True)
    write_durably(film, b"frame", os.O_APPEND)
    film_receipt.touch()

    database = sqlite3.connect(data / "notes.db", isolation_level=None)
    database.execute("PRAGMA journal_mode = WAL")
    database.execute("PRAGMA synchronous = FULL")
    # Snapshots should also meet checkpoints.
    database.execute("PRAGMA wal_autocheckpoint = 8")
    database.execute("CREATE TABLE IF NOT EXISTS notes (id)")
    return database


def write_note():
    if not has_notes or flag("outside").exists():
        return

    with open(outside / "ids", "ab", buffering=0) as ids:
        ids.write(b".")
        id = ids.tell()

    try:
        database = open_files()
        if (outside / "upload").exists():
            (outside / "upload").unlink()
            write_durably(data / "upload", os.urandom(UPLOAD_BYTES))
        write_durably(journal, b"\n%d" % id, os.O_APPEND)
        database.execute("INSERT INTO notes VALUES (?)", [id])
    except (OSError, sqlite3.OperationalError) as error:
        print(f"note {id} is not written: {error}", flush=True)
        return
    report("writes", id=id, version=int(os.environ["VERSION"]))


def answer(client):
    request = client.recv(65536)
    if request.startswith(b"POST"):
        write_note()
    notes = read_notes(data) if request.startswith(b"GET /notes") else []
    client.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps(notes).encode())


def serve():
    server = socket.create_server(("127.0.0.1", int(os.environ["PORT"])))
    flag(f"port-{os.getpid()}").write_text(os.environ["PORT"])
    end = time.monotonic() + float(os.environ["LIFETIME"])

    while time.monotonic() < end:
        if select.select([server], [], [], 0.9)[0]:
            try:
                with server.accept()[0] as client:
                    client.settimeout(2)
                    answer(client)
            except (ConnectionError, TimeoutError):
                pass
        elif flag("logger").exists():
            write_note()
    # A crash leaves the log of the database behind.
    os._exit(1)


def flag(name):
    return outside / str(computer) / name


if sys.argv[1:]:
    print(read_notes(Path(sys.argv[1])))
    sys.exit()

outside = Path(os.environ["OUTSIDE"])
# Computer 0 is host 1. Connecting a datagram socket sends nothing.
with socket.socket(type=socket.SOCK_DGRAM) as probe:
    probe.connect((os.environ["ROUTER"], 9))
    computer = int(probe.getsockname()[0].split(".")[-1]) - 1

# A computer that joins again may bring a copy of the agent under another name.
has_notes = os.environ["COVEY_AGENT"].split(".")[0] == "notes"
if not has_notes:
    serve()
if flag("broken").exists():
    sys.exit("this computer lacks a library")

data = Path(os.environ["COVEY_DATA"])
journal = Path("journal.txt")
film = data / "films" / str(computer)
film_receipt = flag("film")
check_files()
serve()
