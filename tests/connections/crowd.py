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
TIMEOUT_S = 30


def connect(address: str) -> socket.socket:
    connection = socket.create_connection((address, PORT), TIMEOUT_S)
    # Closing sends a reset. A socket in TIME-WAIT would stay in the kernel's table, which the client shares with the
    # holder, during the next measurement.
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    # nginx keeps an idle connection for longer once it has had a request.
    connection.sendall(b"HEAD / HTTP/1.1\r\nHost: test\r\n\r\n")
    if not connection.recv(1000):
        raise ConnectionError("nginx has closed the connection")
    return connection


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("address")
    parser.add_argument("count", type=int)
    arguments = parser.parse_args()

    _, limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    connections = deque(connect(arguments.address) for _ in range(arguments.count))
    print("connected", flush=True)

    due = time.monotonic()
    while not select.select([sys.stdin], [], [], max(0, due - time.monotonic()))[0]:
        connections.append(connect(arguments.address))
        connections.popleft().close()
        due += 1 / (arguments.count * TURNOVER)


if __name__ == "__main__":
    main()
