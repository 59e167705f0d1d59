"""Inserts rows, and records each acknowledged one as: ID, server, time sent, time acknowledged."""
import contextlib
import os
import pathlib
import secrets
import time

import psycopg2

# The start time tells the servers apart, also two tasks of one slot.
INSERT = "INSERT INTO writes VALUES (%s) RETURNING extract(epoch FROM pg_postmaster_start_time())"
PASSWORD = pathlib.Path("/run/secrets/app").read_text().strip()


def write_rows(cursor):
    while True:
        row, sent = secrets.token_hex(8), time.time()
        cursor.execute(INSERT, [row])
        with open(f"/ledgers/{os.environ['NODE']}", "a") as ledger:
            ledger.write(f"{row} {cursor.fetchone()[0]} {sent} {time.time()}\n")
        time.sleep(0.25)


while True:
    try:
        with contextlib.closing(psycopg2.connect(os.environ["CONNECTION"], password=PASSWORD)) as connection:
            connection.autocommit = True
            connection.cursor().execute("CREATE TABLE IF NOT EXISTS writes (id text PRIMARY KEY)")
            write_rows(connection.cursor())
    except psycopg2.Error as error:
        print(time.strftime("%T"), *str(error).split())
        time.sleep(0.5)
