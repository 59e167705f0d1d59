#!/usr/bin/python3
"""Discovery through ZooKeeper. Each manager is an ephemeral node, /PREFIX/managers/NODE_ID, with its address."""
import contextlib
import json
import logging
import os
import socketserver
import threading
import time
from http.server import BaseHTTPRequestHandler

from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError, NoNodeError
from kazoo.security import CREATOR_ALL_ACL

TIMEOUT = 4  # seconds; the daemon waits 10 for a response
settings = {}


def read_password():
    with open(settings["password-file"], "rb") as file:
        data = file.read()
    try:
        return data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8-sig").strip()
    except UnicodeDecodeError:
        raise ValueError("the password-file must be UTF-8 or UTF-16") from None


def parse(url):
    hosts, _, prefix = url.split("://", 1)[1].partition("/")
    return hosts, f"/{prefix.strip('/') or 'swarmnet'}/managers"


def connect(hosts, session_seconds):
    options = {}
    if "username" in settings:
        options.update(auth_data=[("digest", f"{settings['username']}:{read_password()}")], default_acl=CREATOR_ALL_ACL)
    if "ca-file" in settings:
        options.update(use_ssl=True, ca=settings["ca-file"],
                       certfile=settings.get("cert-file"), keyfile=settings.get("key-file"))
    client = KazooClient(hosts, timeout=session_seconds, **options)
    client.start(TIMEOUT)
    return client


def close(client):
    client.stop()
    client.close()


class Registration:
    """The entry lives as long as the session, which ends when the daemon stops renewing it."""

    def __init__(self):
        self.lock = threading.Lock()
        self.client = None
        self.expires = 0.0

    def renew(self, request):
        hosts, folder = parse(request["url"])
        path, address = f"{folder}/{request['nodeId']}", request["address"].encode()
        with self.lock:
            self.expires = time.monotonic() + request["ttlSeconds"]
            try:
                self.client = self.client or connect(hosts, request["ttlSeconds"])
                self.ensure(path, address)
            except Exception:
                self.close()  # the next renewal starts a new session, with the current credentials
                raise
        return {}

    def ensure(self, path, address):
        try:
            value, stat = self.client.get_async(path).get(timeout=TIMEOUT)
            if value == address and stat.ephemeralOwner == self.client.client_id[0]:
                return
            self.client.delete_async(path).get(timeout=TIMEOUT)  # of a previous session
        except NoNodeError:
            pass
        self.client.create_async(path, address, ephemeral=True, makepath=True).get(timeout=TIMEOUT)

    def end(self, _request):
        with self.lock:
            self.close()
        return {}

    def expire(self):
        with self.lock:
            if time.monotonic() > self.expires:
                self.close()

    def close(self):
        client, self.client = self.client, None
        if client:
            close(client)


def list_managers(request):
    hosts, folder = parse(request["url"])
    client = connect(hosts, TIMEOUT)
    try:
        names = client.get_children_async(folder).get(timeout=TIMEOUT)
        addresses = []
        for read in [client.get_async(f"{folder}/{name}") for name in names]:
            # An entry that has just expired, or that another user protects, must not hide the others.
            with contextlib.suppress(NoNodeError, NoAuthError):
                addresses.append((read.get(timeout=TIMEOUT)[0] or b"").decode(errors="replace"))
        return {"addresses": addresses}
    except NoNodeError:
        return {"addresses": []}
    finally:
        close(client)


def start(request):
    settings.update({name: value for name, value in request["settings"].items() if value})
    for one, other in (("username", "password-file"), ("cert-file", "key-file")):
        if (one in settings) != (other in settings):
            raise ValueError(f"{one} and {other} must be set together")
    if "cert-file" in settings and "ca-file" not in settings:
        raise ValueError("cert-file requires ca-file")
    return {}


registration = Registration()
ROUTES = {
    "/v1/start": start,
    "/v1/health": lambda _request: {},
    "/v1/discovery/list": list_managers,
    "/v1/discovery/register": registration.renew,
    "/v1/discovery/deregister": registration.end,
}


class Handler(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path not in ROUTES:
            return self.respond(404, {"message": "unknown route"})
        try:
            self.respond(200, ROUTES[self.path](json.loads(body or "{}")))
        except Exception as error:
            self.respond(503, {"message": f"{type(error).__name__} {error}".strip()})

    do_GET = do_POST

    def respond(self, status, response):
        body = json.dumps(response).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


def expire_forever():
    while True:
        time.sleep(1)
        registration.expire()


if __name__ == "__main__":
    logging.disable(logging.CRITICAL)  # errors go into responses; kazoo would log each connection attempt
    threading.Thread(target=expire_forever, daemon=True).start()
    socketserver.ThreadingUnixStreamServer.daemon_threads = True
    socketserver.ThreadingUnixStreamServer(os.environ["SWARMNET_PLUGIN_SOCKET"], Handler).serve_forever()
