#!/usr/bin/python3 -IS
"""Appends each line from a client to a file, and answers with the host name after fsync: record_server.py PORT FILE"""

import fcntl
import os
import socket
import sys
import threading
from contextlib import suppress
from io import FileIO

# A POSIX lock belongs to the process, so it does not exclude other threads.
WRITING = threading.Lock()


def append(file: FileIO, line: bytes) -> None:
    # On GFS2, O_APPEND is not atomic between nodes. dlm_controld implements POSIX locks with CPG messages.
    fcntl.lockf(file, fcntl.LOCK_EX)
    if file.write(line) != len(line):
        raise OSError("short write")
    os.fsync(file.fileno())


def serve(connection: socket.socket, path: str) -> None:
    # A failed write closes the connection without an answer.
    with suppress(OSError), connection, connection.makefile("rb") as lines:
        for line in lines:
            with WRITING, FileIO(path, "a") as file:
                append(file, line)
            connection.sendall(f"{socket.gethostname()}\n".encode())


def main() -> None:
    server = socket.create_server(("", int(sys.argv[1])))
    while True:
        threading.Thread(target=serve, args=(server.accept()[0], sys.argv[2]), daemon=True).start()


main()
