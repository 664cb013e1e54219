"""A client of the web server `app`, on a host outside the cluster."""

import threading
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.client import HTTPConnection, HTTPException

from ..cluster import Cluster
from ..configuration import ARBITER, VIP
from ..lab import wait_until

INTERVAL_S = 0.25
TIMEOUT_S = 5
# After a switchover, the server has to start listening, and the client has to learn the new MAC address.
FIRST_ANSWER_S = 30


def failed_request(active: str) -> str | None:
    try:
        with closing(HTTPConnection(VIP, timeout=TIMEOUT_S)) as connection:
            connection.request("GET", "/")
            page = connection.getresponse().read().decode()
    except (OSError, HTTPException) as error:
        return f"a request failed: {error}"
    return None if active in page else f"a request was answered with '{page.strip()}'"


@contextmanager
def requests(cluster: Cluster, active: str) -> Iterator[Future[str | None]]:
    """Sends requests until the context ends or one fails. The result describes that failure."""
    ended = threading.Event()

    def first_failure() -> str | None:
        while not ended.wait(INTERVAL_S):
            if complaint := failed_request(active):
                cluster.ledger.note(complaint)
                return complaint
        return None

    # If its thread cannot enter the lab's network, the pool runs nothing.
    with ThreadPoolExecutor(1, initializer=cluster.lab.enter_network, initargs=(ARBITER,)) as pool:
        pool.submit(wait_until, lambda: failed_request(active) is None, FIRST_ANSWER_S).result()
        try:
            yield pool.submit(first_failure)
        finally:
            ended.set()
