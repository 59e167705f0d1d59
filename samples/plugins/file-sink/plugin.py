#!/usr/bin/env python3
"""Appends events and task logs to files of JSON lines, and keeps the newest metrics, in DIRECTORY/HOSTNAME."""

import json
import os
import socketserver
import threading
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from typing import Any

folder = Path()
writing = threading.Lock()


def start(request: Any) -> None:
    global folder
    folder = Path(request["settings"]["directory"], request["hostname"])
    folder.mkdir(mode=0o700, parents=True, exist_ok=True)


def append(name: str, records: list[Any]) -> None:
    # swarmnet does not send a record again after a 2xx response, so it must be on disk first.
    with writing, open(folder / name, "a+b") as file:
        # A crash or a full disk can leave half a line, which must not spoil the next record.
        if file.tell() > 0 and os.pread(file.fileno(), 1, file.tell() - 1) != b"\n":
            file.write(b"\n")
        file.write("".join(json.dumps(record) + "\n" for record in records).encode())
        file.flush()
        os.fsync(file.fileno())


def replace_metrics(request: Any) -> None:
    with writing:
        (folder / "metrics.new").write_text(request["metrics"], encoding="utf-8")
        (folder / "metrics.new").replace(folder / "metrics.prom")


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self) -> None:
        self.respond(200 if self.path == "/v1/health" else 404, {})

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        try:
            if self.path == "/v1/start":
                start(request)
            elif self.path == "/v1/sink/event":
                append("events.jsonl", [request])
            elif self.path == "/v1/sink/logs":
                append("logs.jsonl", request["lines"])
            elif self.path == "/v1/sink/metrics":
                replace_metrics(request)
            else:
                return self.respond(404, {"message": f"unknown route {self.path}"})
        except OSError as error:
            return self.respond(503, {"message": str(error)})
        self.respond(200, {})

    def respond(self, status: int, body: Any) -> None:
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, format: str, *args: Any) -> None:
        """The default prints the client's IP address, which a Unix socket lacks."""


server = socketserver.ThreadingUnixStreamServer(os.environ["SWARMNET_PLUGIN_SOCKET"], Handler)
server.daemon_threads = True
server.serve_forever()
