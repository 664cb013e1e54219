"""The clients of one address during a cell."""

import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from cluster import HOLDER, Cluster, Product
from live.checks import wait_for
from results import Result

POLL_INTERVAL_S = 0.04
POLL_TIMEOUT_S = 0.15
BUSY_INTERVAL_S = 0.1
#: A held connection waits for an answer longer than any outage lasts.
HELD_TIMEOUT_S = 20
LAST_ANSWER_TIMEOUT_S = 3


def ask(connection: socket.socket) -> str:
    """Returns the name of the node that answers."""
    connection.sendall(b"GET / HTTP/1.1\r\nHost: front\r\n\r\n")
    answer = connection.recv(4096)
    if not answer:
        raise ConnectionResetError
    return answer[-len(HOLDER) :].decode()


class Observer:
    """A client that connects again and again, a busy and an idle connection, and a watch on the address's holders.

    They run as long as the context, after which `result` is available.
    """

    def __init__(self, cluster: Cluster, product: Product) -> None:
        self._cluster = cluster
        self._product = product
        self._server = (product.address, 80)
        self._ended = threading.Event()
        # If a thread cannot enter the client's network, the pool runs nothing.
        self._pool = ThreadPoolExecutor(4, initializer=cluster.enter_client_network)

    def __enter__(self) -> "Observer":
        what = f"a page from {HOLDER} at {self._product.address}"
        self._pool.submit(wait_for, what, lambda: self._request() == HOLDER, 10).result()

        self._earlier_messages = len(self._product.messages())
        self._polled = self._pool.submit(self._poll)
        self._keeps_busy = self._pool.submit(self._survives, BUSY_INTERVAL_S)
        self._keeps_idle = self._pool.submit(self._survives, None)
        self._double_s = self._pool.submit(self._time_with_two_holders)
        return self

    def __exit__(self, *_: object) -> None:
        self._ended.set()
        self._pool.shutdown(wait=False)

    def result(self) -> Result:
        gap_s, answered = self._polled.result()
        return Result(
            tolerance_s=self._product.tolerance_s,
            gap_s=gap_s,
            keeps_busy=self._keeps_busy.result(),
            keeps_idle=self._keeps_idle.result(),
            answered=answered,
            double_s=self._double_s.result(),
            messages=self._product.messages()[self._earlier_messages :],
        )

    def _request(self) -> str | None:
        try:
            with socket.create_connection(self._server, POLL_TIMEOUT_S) as connection:
                return ask(connection)
        except OSError:
            return None

    def _poll(self) -> tuple[float, list[str]]:
        """Returns the longest time without a page, and the sequence of the nodes that answered."""
        gap_s = 0.0
        answered = [HOLDER]
        last_at = time.monotonic()
        while not self._ended.wait(POLL_INTERVAL_S):
            node = self._request()
            if node is None:
                continue

            now = time.monotonic()
            gap_s = max(gap_s, now - last_at)
            last_at = now
            if node != answered[-1]:
                answered.append(node)
        return max(gap_s, time.monotonic() - last_at), answered

    def _survives(self, interval_s: float | None) -> bool:
        """Whether one connection lasts to the end. Without an interval, it is idle meanwhile."""
        try:
            with socket.create_connection(self._server, HELD_TIMEOUT_S) as connection:
                ask(connection)
                while not self._ended.wait(interval_s):
                    ask(connection)
                connection.settimeout(LAST_ANSWER_TIMEOUT_S)
                ask(connection)
        except OSError:
            return False
        return True

    def _time_with_two_holders(self) -> float:
        total_s = 0.0
        last_at = time.monotonic()
        while not self._ended.wait(POLL_INTERVAL_S):
            if len(self._cluster.holders(self._product)) > 1:
                total_s += time.monotonic() - last_at
            last_at = time.monotonic()
        return total_s
