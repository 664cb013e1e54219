"""Keeps idle connections to nginx open until its input ends, and replaces the oldest ones at a constant rate."""

import argparse
import resource
import select
import socket
import struct
import sys
import time
from collections import deque

from clients import PORT

#: The share of the connections that is replaced in each second.
TURNOVER = 0.01
STEP_S = 0.2
#: On a busy machine, waiting for each answer in turn would take minutes. A batch fits into nginx's backlog.
BATCH = 250
TIMEOUT_S = 30


def connect(address: str, count: int) -> list[socket.socket]:
    connections = [socket.create_connection((address, PORT), TIMEOUT_S) for _ in range(count)]
    for connection in connections:
        # Closing sends a reset. A socket in TIME-WAIT would stay in the kernel's table, which the client shares with
        # the holder, during the next measurement.
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        # nginx keeps an idle connection for longer once it has had a request.
        connection.sendall(b"HEAD / HTTP/1.1\r\nHost: test\r\n\r\n")

    for connection in connections:
        if not connection.recv(1000):
            raise ConnectionError("nginx has closed the connection")
    return connections


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("address")
    parser.add_argument("count", type=int)
    arguments = parser.parse_args()

    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))

    connections: deque[socket.socket] = deque()
    while missing := arguments.count - len(connections):
        connections += connect(arguments.address, min(missing, BATCH))
    print("connected", flush=True)

    due = time.monotonic()
    while not select.select([sys.stdin], [], [], max(0, due - time.monotonic()))[0]:
        for connection in connect(arguments.address, round(arguments.count * TURNOVER * STEP_S)):
            connections.append(connection)
            connections.popleft().close()
        due += STEP_S


if __name__ == "__main__":
    main()
