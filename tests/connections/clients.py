"""Web clients that have no timeout of their own, and the nginx that serves them. `tests/vm` uses them too."""

import socket
import threading
import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass, replace
from enum import StrEnum
from functools import partial
from http.client import HTTPConnection, HTTPException

PORT = 80
CONNECT_TIMEOUT_S = 0.3
RETRY_S = 0.02
PROBE_INTERVAL_S = 0.05
KEEP_ALIVE_CLIENTS = 4
WAITING_CLIENTS = 4

NGINX = """pid /run/nginx.pid; error_log /run/nginx.log;
worker_processes {workers}; worker_rlimit_nofile 8192;
events {{ worker_connections 8000; }}
http {{
    access_log off; keepalive_timeout 300; keepalive_requests 100; root {root};
    server {{
        listen 80 reuseport; listen [::]:80 reuseport;
        add_header X-Node {node} always;
        location = / {{ return 200 ok; }}
        location /slow {{ limit_rate 20k; }}
        location /big {{ limit_rate 100k; }}
    }}
}}
"""
#: The files that nginx needs, with their sizes. At its rates, they take 1 s, 8 s and 100 s.
FILES = {"slow": 21_000, "big": 820_000, "bigger": 10_240_000}


class Kind(StrEnum):
    #: A new connection for every request, whose answer takes about a second.
    REQUESTS = "requests"
    #: Short requests on one connection, which nginx closes after 100 of them.
    KEEP_ALIVE = "keep-alive"
    DOWNLOAD = "download"
    #: Waits for the server to speak, as a subscriber or a long query does.
    WAITING = "waiting"


@dataclass
class Request:
    """Its times are those of `time.monotonic`."""

    kind: Kind
    began: float
    ended: float | None = None
    error: str | None = None

    @property
    def is_lost(self) -> bool:
        """A waiting client has asked for nothing, so it cannot lose an answer."""
        return self.error is not None and self.kind != Kind.WAITING


class Clients:
    """The clients are threads in the network namespace of the thread that starts them. Those that hang never end."""

    def __init__(self, address: str, parallel_requests: int = 16, keep_alive_pause_s: float = 0.02) -> None:
        #: When each node first and last began an answer.
        self.first_answer: dict[str, float] = {}
        self.last_answer: dict[str, float] = {}

        self._address = address
        self._parallel_requests = parallel_requests
        self._keep_alive_pause_s = keep_alive_pause_s
        self._requests: list[Request] = []
        self._stopped = threading.Event()

    def start_for_takeover(self, successor: str) -> None:
        """Starts one download. The clients repeat a failed attempt to connect, which does not count as a request."""
        self._start(self._connect, partial(self._download, self._connect), partial(self._probe, successor))

    def start_steady_load(self) -> None:
        """Starts one download after the other. Connecting is part of a request, so a refusal loses that request."""
        self._start(self._unconnected, self._download_repeatedly)

    def stop(self) -> None:
        """The clients begin no further requests."""
        self._stopped.set()

    def requests(self) -> list[Request]:
        return [replace(request) for request in list(self._requests)]

    def _start(self, connect: Callable[[], HTTPConnection], *others: Callable[[], None]) -> None:
        count = self._parallel_requests
        clients: list[Callable[[], None]] = [
            *(partial(self._send_requests, connect, number / count) for number in range(count)),
            *[partial(self._keep_alive, connect)] * KEEP_ALIVE_CLIENTS,
            *[self._wait] * WAITING_CLIENTS,
            *others,
        ]
        for client in clients:
            threading.Thread(target=client, daemon=True).start()

    def _unconnected(self) -> HTTPConnection:
        return HTTPConnection(self._address, PORT)

    def _connect(self) -> HTTPConnection:
        connection = self._unconnected()
        while connection.sock is None:
            try:
                connection.sock = socket.create_connection((self._address, PORT), CONNECT_TIMEOUT_S)
            except OSError:
                time.sleep(RETRY_S)

        connection.sock.settimeout(None)
        return connection

    def _get(self, connection: HTTPConnection, path: str) -> None:
        connection.request("GET", path)
        response = connection.getresponse()
        if response.status != 200:
            raise HTTPException(f"status {response.status}")

        node = response.getheader("X-Node", "")
        self.last_answer[node] = time.monotonic()
        self.first_answer.setdefault(node, time.monotonic())
        response.read()

    def _attempt(self, kind: Kind, action: Callable[[], object]) -> bool:
        request = Request(kind, time.monotonic())
        self._requests.append(request)
        try:
            action()
        except (OSError, HTTPException) as error:
            request.error = repr(error)
        request.ended = time.monotonic()

        if request.error:
            time.sleep(RETRY_S)
        return request.error is None

    def _send_requests(self, connect: Callable[[], HTTPConnection], delay_s: float) -> None:
        time.sleep(delay_s)
        while not self._stopped.is_set():
            with closing(connect()) as connection:
                self._attempt(Kind.REQUESTS, partial(self._get, connection, "/slow"))

    def _keep_alive(self, connect: Callable[[], HTTPConnection]) -> None:
        while not self._stopped.is_set():
            with closing(connect()) as connection:
                while self._attempt(Kind.KEEP_ALIVE, partial(self._get, connection, "/")):
                    if self._stopped.wait(self._keep_alive_pause_s) or connection.sock is None:
                        break

    def _download(self, connect: Callable[[], HTTPConnection]) -> None:
        with closing(connect()) as connection:
            self._attempt(Kind.DOWNLOAD, partial(self._get, connection, "/big"))

    def _download_repeatedly(self) -> None:
        while not self._stopped.is_set():
            self._download(self._unconnected)

    def _wait(self) -> None:
        with closing(self._connect()) as connection:
            self._get(connection, "/")
            self._attempt(Kind.WAITING, partial(connection.sock.recv, 1))

    def _probe(self, successor: str) -> None:
        """Notices the takeover even if all other clients hang."""
        while successor not in self.first_answer:
            with closing(self._connect()) as connection, suppress(OSError, HTTPException):
                connection.sock.settimeout(CONNECT_TIMEOUT_S)
                self._get(connection, "/")
            time.sleep(PROBE_INTERVAL_S)
