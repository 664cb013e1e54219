"""The power switch behind the fence agent `fence_vm`."""

import socket
import threading
from collections.abc import Mapping
from contextlib import suppress

from .guest import Cause, Guest
from .network import BED_ADDRESS

PORT = 7777
REQUEST_TIMEOUT_S = 10


def switch(guests: Mapping[str, Guest], request: list[str]) -> bool:
    match request:
        case [_, "monitor", *_]:
            return True
        # Of two nodes that fence each other at once, only the first succeeds.
        case [caller, "on" | "off" | "reboot" as action, target] if target in guests and guests[caller].is_up:
            if action != "on":
                guests[target].power_off(Cause.FENCED)
            if action != "off":
                guests[target].power_on()
            return True
    return False


def serve(server: socket.socket, guests: Mapping[str, Guest]) -> None:
    while True:
        with suppress(OSError), server.accept()[0] as connection:
            connection.settimeout(REQUEST_TIMEOUT_S)
            is_done = switch(guests, connection.makefile().readline().split())
            connection.sendall(b"done\n" if is_done else b"refused\n")


def start(guests: Mapping[str, Guest]) -> None:
    server = socket.create_server((BED_ADDRESS, PORT))
    threading.Thread(target=serve, args=(server, guests), daemon=True).start()
