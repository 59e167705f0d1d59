"""A guestbook: POST adds a name, and GET lists the names."""
import time
from contextlib import closing
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import psycopg2

TITLE = "Guests"
PASSWORD = Path("/run/secrets/password").read_text().strip()
MAX_NAME_BYTES = 100
CONNECT_SECONDS = 45


def connect():
    """Waits for a database that restarts, as it does during a backup."""
    deadline = time.monotonic() + CONNECT_SECONDS
    while True:
        try:
            return psycopg2.connect(host="db", user="postgres", password=PASSWORD, connect_timeout=5)
        except psycopg2.OperationalError:
            if time.monotonic() > deadline:
                raise
            time.sleep(0.5)


def query(sql, *values):
    with closing(connect()) as connection, connection, connection.cursor() as cursor:
        cursor.execute(sql, values)
        return cursor.fetchall() if cursor.description else []


class Guestbook(BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path == "/ready":
            self.respond("ready")
            return
        names = [name for (name,) in query("SELECT name FROM guests ORDER BY id")]
        self.respond(f"{TITLE}: {', '.join(names)}")

    def do_POST(self):
        length = int(self.headers.get("Content-Length", 0))
        if not 0 < length <= MAX_NAME_BYTES:
            self.send_error(400, f"A name has 1 to {MAX_NAME_BYTES} bytes")
            return
        query("INSERT INTO guests (name) VALUES (%s)", self.rfile.read(length).decode())
        self.do_GET()

    def respond(self, line):
        body = f"{line}\n".encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/plain; charset=utf-8")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code="-", size="-"):
        if getattr(self, "path", "") != "/ready":
            super().log_request(code, size)


# The lock keeps replicas that start together from creating the table twice.
query("SELECT pg_advisory_xact_lock(1); CREATE TABLE IF NOT EXISTS guests (id serial PRIMARY KEY, name text)")
ThreadingHTTPServer(("", 8000), Guestbook).serve_forever()
