"""Adds rows to a SQLite database without end, and reports at its start what it has found."""

import os
import sqlite3
import time

database = sqlite3.connect(os.environ["COVEY_DATA"] + "/sales.db", isolation_level=None)
database.execute("PRAGMA journal_mode = WAL")
database.execute("CREATE TABLE IF NOT EXISTS sales (id INTEGER PRIMARY KEY)")
(verdict,) = database.execute("PRAGMA integrity_check").fetchone()
(rows,) = database.execute("SELECT count(*) FROM sales WHERE id <= 3").fetchone()
has_pin = os.environ["TILL_PIN"] == "horse-battery"
print(f"found: {verdict}, first rows: {rows}, pin: {has_pin}", flush=True)

while True:
    row = database.execute("INSERT INTO sales DEFAULT VALUES").lastrowid
    if row == 3:
        print("sold three", flush=True)
    time.sleep(0.2)
