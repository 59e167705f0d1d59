#!/usr/bin/python3 -IS
"""A plugin whose routes misbehave on request. It avoids http.server, which takes long to import."""
import json
import os
import socketserver
import threading

start = {}
hangs = threading.Event()


class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        route, length = self.rfile.readline().split()[1].decode(), 0
        while line := self.rfile.readline().strip().lower():
            length = int(line[15:]) if line.startswith(b"content-length:") else length
        request = json.loads(self.rfile.read(length) or "{}")
        status, value = 200, {"start": start, "pid": os.getpid(), "environment": dict(os.environ)}
        if route == "/v1/start":
            start.update(request)
            print("settings:", request["settings"], flush=True)
            if request["settings"].get("mode") == "refuse":
                status, value = 400, {"message": "cannot use " + request["settings"].get("token", "mode")}
        elif route == "/crash":
            print("out of cheese", flush=True)
            os._exit(3)
        elif route == "/freeze":
            hangs.set()
        elif route == "/hang" or hangs.is_set():
            threading.Event().wait()
        elif route == "/child":
            value = {"pid": os.spawnlp(os.P_NOWAIT, "sleep", "sleep", "600")}
        elif route == "/status":
            status, value = request["status"], {"message": "token\n" + start["settings"].get("token", "")}
        elif route == "/garbage":
            return self.wfile.write(b"hello there\r\n\r\n")
        self.wfile.write(b"HTTP/1.0 %d X\r\n\r\n%s" % (status, json.dumps(value).encode()))


socketserver.ThreadingUnixStreamServer(os.environ["SWARMNET_PLUGIN_SOCKET"], Handler).serve_forever()
