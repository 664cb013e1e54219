"""A client that holds one connection to the virtual IP and keeps opening new ones."""

import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from live.checks import wait_for
from live.lab import enter_network

from .hosts import Site

INTERVAL_S = 0.1
NEW_TIMEOUT_S = 0.5
HELD_TIMEOUT_S = 20
# The time that the cluster has to notice an outage. A silent node is removed after 2.8 s.
DETECTION_S = 5
# A step ends when the client has been served for this long.
CALM_S = 3
RECOVERY_TIMEOUT_S = 60


def is_answered(connection: HTTPConnection) -> bool:
    try:
        connection.request("GET", "/")
        response = connection.getresponse()
        response.read()
    except (OSError, HTTPException):
        connection.close()
        return False
    return response.status == 200


class Client:
    def __init__(self, address: str, claims_health: Callable[[], bool]) -> None:
        self.address = address
        self.claims_health = claims_health
        self.ended = threading.Event()
        self.answered_at = time.monotonic()
        self.failed_at = self.answered_at
        self.held_answered_at = 0.0
        # The sum of all interruptions.
        self.unserved_s = 0.0
        self.has_lost_connection = False
        self.was_health_wrong = False

    def restart_clock(self) -> None:
        """Forgets the time in which no host was running, which depends on this machine's load alone."""
        self.answered_at = time.monotonic()
        self.unserved_s = 0

    def open_connections(self) -> None:
        while not self.ended.wait(INTERVAL_S):
            with closing(HTTPConnection(self.address, timeout=NEW_TIMEOUT_S)) as connection:
                is_served = is_answered(connection)

            now = time.monotonic()
            if not is_served:
                self.failed_at = now
                continue
            if self.failed_at > self.answered_at:
                self.unserved_s += now - self.answered_at
            self.answered_at = now

    def hold_connection(self) -> None:
        with closing(HTTPConnection(self.address, timeout=HELD_TIMEOUT_S)) as connection:
            while not self.ended.wait(INTERVAL_S):
                if is_answered(connection):
                    self.held_answered_at = time.monotonic()
                else:
                    self.has_lost_connection = True

    def watch_health(self) -> None:
        while not self.ended.wait(1):
            last_answer = self.answered_at
            if self.failed_at - last_answer > DETECTION_S and self.claims_health():
                # The service may have returned just now.
                time.sleep(3 * NEW_TIMEOUT_S)
                self.was_health_wrong |= self.answered_at == last_answer

    def await_calm(self) -> None:
        began = time.monotonic()
        wait_for(
            f"answers from {self.address}",
            lambda: min(self.answered_at, self.held_answered_at) - max(began, self.failed_at) > CALM_S,
            RECOVERY_TIMEOUT_S,
        )


@contextmanager
def watching(site: Site, client: Client) -> Iterator[None]:
    tasks = [client.open_connections, client.hold_connection, client.watch_health]
    # If a thread cannot enter the site's network, the pool runs nothing.
    with ThreadPoolExecutor(len(tasks), initializer=enter_network, initargs=(Path("/run/netns", site.name),)) as pool:
        running = [pool.submit(task) for task in tasks]
        try:
            wait_for(f"a first answer from {client.address}", lambda: client.held_answered_at, RECOVERY_TIMEOUT_S)
            yield
            client.await_calm()
        finally:
            client.ended.set()
        for task in running:
            task.result()
