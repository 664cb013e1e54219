#!/usr/bin/python3 -IS
"""Writes 1, 2, 3 and so on to a file, and reports each number after fsync: locked_writer.py FILE

The file stays open and locked. An NFS client fails a write under a lock that it has lost. Any error ends the program.
"""

import fcntl
import itertools
import os
import sys
import time
from pathlib import Path

INTERVAL_S = 1


def main() -> None:
    with Path(sys.argv[1]).open("x") as file:
        fcntl.lockf(file, fcntl.LOCK_EX)
        for number in itertools.count(1):
            print(number, file=file, flush=True)
            os.fsync(file.fileno())
            print(f"wrote record {number}", flush=True)
            time.sleep(INTERVAL_S)


main()
