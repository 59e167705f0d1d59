#!/usr/bin/env python3
"""An admission plugin: every container needs a memory limit. See docs/reference/plugins.md."""
import json
import os
from http.server import BaseHTTPRequestHandler
from socketserver import ThreadingUnixStreamServer
from typing import Any

Json = dict[str, Any]
MIB = 1024 * 1024
settings: dict[str, str] = {}


def start(given: dict[str, str]) -> tuple[int, Json]:
    if not given["max-mib"].isdecimal():
        return 400, {"message": "max-mib must be a whole number"}
    settings.update(given)
    return 200, {}


def field(value: Any, *path: str) -> Any:
    """Any field of a spec may be absent or null."""
    for name in path:
        value = value.get(name) if isinstance(value, dict) else None
    return value


def limits(request: Json) -> list[tuple[str, Any]]:
    """The name and memory limit of each container."""
    spec = request["spec"]
    if request["kind"] == "container":
        # An update has only the settings that change.
        memory = field(spec, "HostConfig", "Memory") or field(request["oldSpec"], "HostConfig", "Memory")
        return [("the container", memory)]
    task = spec["TaskTemplate"]
    containers = [("the main container", task)]
    containers += [(f"container {one['Name']}", one) for one in field(task, "Pod", "Containers") or []]
    return [(name, field(one, "Resources", "Limits", "MemoryBytes")) for name, one in containers]


def review(request: Json) -> tuple[int, Json]:
    most = int(settings["max-mib"])
    for name, limit in limits(request):
        if not isinstance(limit, int) or not 0 < limit <= most * MIB:
            return 200, {"allowed": False, "reason": f"{name} needs a memory limit of at most {most} MiB"}
    return 200, {"allowed": True}


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.respond(200 if self.path == "/v1/health" else 404, {})

    def do_POST(self) -> None:
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if self.path == "/v1/start":
            self.respond(*start(request["settings"]))
        elif self.path == "/v1/admission/review":
            self.respond(*review(request))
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
