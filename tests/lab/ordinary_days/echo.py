"""`echo.py serve` is a TCP echo service.

`echo.py ADDRESS FILE` keeps one connection to it, and adds a dot to FILE for each reply."""

import select
import socket
import sys
import time

PORT = 7000


def serve() -> None:
    listener = socket.create_server(("", PORT))
    sockets = [listener]
    while True:
        for ready in select.select(sockets, [], [])[0]:
            if ready is listener:
                sockets.append(listener.accept()[0])
            elif not reply(ready):
                sockets.remove(ready)


def reply(connection: socket.socket) -> bool:
    try:
        return connection.send(connection.recv(1)) == 1
    except OSError:
        return False


def connect(address: str) -> socket.socket:
    while True:
        try:
            return socket.create_connection((address, PORT), timeout=1)
        except OSError:
            time.sleep(0.1)


def ask(address: str, path: str) -> None:
    connection = connect(address)
    connection.settimeout(None)
    connection.send(b".")
    with open(path, "wb", buffering=0) as record:
        while reply(connection):
            record.write(b".")
            time.sleep(0.1)
        record.write(b"lost")


if sys.argv[1] == "serve":
    serve()
else:
    ask(sys.argv[1], sys.argv[2])
