"""Writes numbered entries to a file and to a database in its data folder, and reports each entry to a
file that all instances share.

The arguments are that file, the database (`sqlite`, `postgresql` or `redis`), and optionally the
seconds between two entries."""

import glob
import json
import os
import sqlite3
import subprocess
import sys
import tempfile
import time

TABLE = "CREATE TABLE IF NOT EXISTS entries (number INTEGER PRIMARY KEY)"

folder = os.environ["COVEY_DATA"]
epoch = int(os.environ["COVEY_EPOCH"])
reports = open(sys.argv[1], "a", buffering=1)


def report(**what):
    reports.write(json.dumps({**what, "epoch": epoch, "ms": int(time.time() * 1000)}) + "\n")


def sqlite():
    """Returns the state of the database, and a function that returns the first value of a query."""
    database = sqlite3.connect(os.path.join(folder, "entries.db"))
    database.execute("PRAGMA journal_mode = WAL")
    database.execute(TABLE)

    def query(text):
        with database:
            return database.execute(text).fetchall()[0][0]

    return query("PRAGMA integrity_check"), query


def postgresql():
    """Starts a server, and returns the same."""
    data = os.path.join(folder, "server")
    programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
    # PostgreSQL refuses to run as root, as the nodes do here.
    user = ["unshare", "--user", "--map-user=postgres", "--map-group=postgres"]
    if not os.path.exists(data):
        # A snapshot of a half-made server would never start.
        draft = tempfile.mkdtemp(dir=folder)
        make = [*user, f"{programs}/initdb", "--no-sync", "--auth=trust", "-D", draft]
        subprocess.run(make, check=True)
        os.rename(draft, data)
    lock = os.path.join(data, "postmaster.pid")
    if os.path.exists(lock):
        # Its process ran on another computer.
        os.remove(lock)
    subprocess.Popen([*user, f"{programs}/postgres", "-D", data, "-p", "5432", "-k", ""])
    login = ["-h", "localhost", "-U", "postgres"]
    while subprocess.run(["psql", *login, "-c", TABLE], capture_output=True).returncode:
        time.sleep(0.1)
    check = [f"{programs}/pg_amcheck", *login, "--install-missing", "--heapallindexed", "postgres"]
    is_sound = subprocess.run(check).returncode == 0
    session = ["psql", *login, "-Atq"]
    session = subprocess.Popen(session, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def query(text):
        session.stdin.write(f"{text};\n")
        session.stdin.flush()
        return session.stdout.readline().strip()

    return "ok" if is_sound else "damaged", query


def redis():
    """Starts a server, and returns the same for the two queries of this program."""
    server = ["redis-server", "--port", "6390", "--dir", folder, "--appendonly", "yes"]
    subprocess.Popen([*server, "--appendfsync", "always"])

    def ask(*words):
        client = ["redis-cli", "-p", "6390", *words]
        return subprocess.run(client, capture_output=True, text=True).stdout.strip()

    while ask("PING") != "PONG":
        time.sleep(0.1)

    def query(text):
        number = "".join(filter(str.isdigit, text))
        if text.startswith("INSERT"):
            return number if ask("SET", "last", number) == "OK" else 0
        return ask("GET", "last") or 0

    return "ok", query


file = open(os.path.join(folder, "entries"), "a+")
file.seek(0)
in_file = int((file.read().split() or [0])[-1])
check, query = {"sqlite": sqlite, "postgresql": postgresql, "redis": redis}[sys.argv[2]]()
in_database = int(query("SELECT coalesce(max(number), 0) FROM entries"))
report(file=in_file, database=in_database, check=check)

number = max(in_file, in_database)
while True:
    number += 1
    file.write(f"{epoch} {number}\n")
    file.flush()
    if int(query(f"INSERT INTO entries VALUES ({number}) RETURNING number")) != number:
        sys.exit("the entry was not written")
    report(entry=number)
    time.sleep(float(sys.argv[3]) if sys.argv[3:] else 0.005)
