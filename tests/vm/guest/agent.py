#!/usr/bin/python3 -IS
"""Runs the runner's commands in a guest. Each message on the serial port is one line of JSON."""

import json
import os
import subprocess
import threading
import time
from pathlib import Path

BOOT = Path("/proc/sys/kernel/random/boot_id").read_text().strip()
PORT = os.open(next(Path("/dev").glob("vport*p1")), os.O_RDWR)
SENDING = threading.Lock()
RECONNECT_S = 0.1


def send(message: dict[str, object]) -> None:
    # The first newline ends whatever a reset has cut short.
    data = f"\n{json.dumps(message)}\n".encode()
    with SENDING:
        while data:
            data = data[os.write(PORT, data) :]


def execute(number: int, command: str, timeout_s: float) -> None:
    # A pipe would stay open as long as any daemon that the command starts.
    with open(os.memfd_create("output"), "w+b") as output:
        words = ["timeout", "--foreground", "--kill-after=1", str(timeout_s), "bash", "-ec", command]
        status = subprocess.call(words, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        output.seek(0)
        send({"number": number, "status": status, "output": output.read().decode(errors="replace")})


def main() -> None:
    send({"boot": BOOT})
    with open(PORT, "rb") as port:
        while True:
            try:
                boot, *request = json.loads(port.readline())
            except ValueError:
                time.sleep(RECONNECT_S)
                continue
            # A request that was sent just before a reset must not run after it.
            if boot == BOOT:
                threading.Thread(target=execute, args=request).start()


main()
