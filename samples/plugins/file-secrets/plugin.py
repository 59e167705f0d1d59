#!/usr/bin/env python3
"""A secret provider: the value is the file DIRECTORY/NAMESPACE/NAME. See docs/reference/plugins.md."""
import base64
import json
import os
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from socketserver import ThreadingUnixStreamServer
from typing import Any

Json = dict[str, Any]
settings: dict[str, str] = {}


def start(given: dict[str, str]) -> tuple[int, Json]:
    if not os.path.isabs(given["directory"]):
        return 400, {"message": "directory must be an absolute path"}
    settings.update(given)
    return 200, {}


def get(request: Json) -> tuple[int, Json]:
    secret = request["secret"]
    name = secret["options"].get("file", secret["name"])
    # Any user who may create a secret chooses its options, but only within their own namespace.
    if "/" in name:
        return 403, {"message": "the option file must be a name without a slash"}
    try:
        data = Path(settings["directory"], request["namespace"], name).read_bytes()
    except OSError as error:
        return 404, {"message": f"cannot read {request['namespace']}/{name}: {error.strerror}"}
    return 200, {"value": base64.b64encode(data).decode()}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.respond(200 if self.path == "/v1/health" else 404, {})

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/v1/start":
            self.respond(*start(request["settings"]))
        elif self.path == "/v1/secrets/get":
            self.respond(*get(request))
        else:
            self.respond(404, {"message": "unknown route"})

    def respond(self, status: int, body: Json) -> None:
        data = json.dumps(body).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(data)))
        self.end_headers()
        self.wfile.write(data)

    def log_message(self, format: str, *args: Any) -> None:
        """The default logs each request, and fails on a Unix socket."""


class Server(ThreadingUnixStreamServer):
    daemon_threads = True
    request_queue_size = 128


Server(os.environ["SWARMNET_PLUGIN_SOCKET"], Handler).serve_forever()
