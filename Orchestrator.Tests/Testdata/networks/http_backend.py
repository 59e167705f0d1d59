"""An HTTP/1.1 server on port 8080 for tests of the proxy. It exits at once on SIGTERM, without finishing its requests.

/ok          "ok"
/sleep?N     "slept" after N seconds
/sleeping    the number of such requests in progress
/started     the Unix time at which it began to listen
/ws          a WebSocket that echoes messages of up to 125 bytes
other paths  JSON with the task's name (variable WHO), the peer's address and the request headers in lower case

The variable STATUS sets the status of all responses, and DELAY the seconds before it listens.
"""

import asyncio
import base64
import hashlib
import json
import os
import signal
import time

WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
sleeping = set()
started = []


async def echo(reader, writer, key):
    accept = base64.b64encode(hashlib.sha1((key + WEBSOCKET_GUID).encode()).digest()).decode()
    writer.write(
        "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
        f"Sec-WebSocket-Accept: {accept}\r\n\r\n".encode())
    while True:
        kind, length = await reader.readexactly(2)
        mask = await reader.readexactly(4)
        data = await reader.readexactly(length & 127)
        writer.write(bytes([kind, len(data), *(byte ^ mask[i % 4] for i, byte in enumerate(data))]))


async def body_for(target, headers, writer):
    path, _, query = target.partition("?")
    if path == "/ok":
        return "ok"
    if path == "/started":
        return str(started[0])
    if path == "/sleeping":
        return str(len(sleeping))
    if path == "/sleep":
        sleeping.add(writer)
        await asyncio.sleep(float(query))
        sleeping.discard(writer)
        return "slept"
    return json.dumps({"Task": os.environ["WHO"], "Peer": writer.get_extra_info("peername")[0], "Headers": headers})


async def handle(reader, writer):
    try:
        while True:
            request, *lines = (await reader.readuntil(b"\r\n\r\n")).decode("latin-1").rstrip().split("\r\n")
            _, target, version = request.split(" ")
            headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
            if target == "/ws":
                await echo(reader, writer, headers["sec-websocket-key"])
            await reader.readexactly(int(headers.get("content-length", 0)))
            body = await body_for(target, headers, writer)
            status = os.environ.get("STATUS", "200")
            writer.write(f"HTTP/1.1 {status} Test\r\nContent-Length: {len(body)}\r\n\r\n{body}".encode())
            await writer.drain()
            if version != "HTTP/1.1":
                break
    except (ConnectionError, asyncio.IncompleteReadError):
        pass  # the client has closed the connection
    finally:
        writer.close()


async def serve():
    await asyncio.sleep(float(os.environ.get("DELAY", "0")))
    server = await asyncio.start_server(handle, None, 8080, backlog=4096)
    started.append(time.time())
    await server.serve_forever()


signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
asyncio.run(serve())
