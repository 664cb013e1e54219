"""A webhook (port 8025) and a mail server (port 2525) in a lab, which append what they accept to /run/inbox/NAME.

A request to /NAME/… is refused while the file NAME.refuse exists, and is not answered while NAME.hang exists.
"""

import socketserver
import threading
import time
from http.server import BaseHTTPRequestHandler
from pathlib import Path

INBOX = Path("/run/inbox")


def store(name: str, data: bytes) -> None:
    with (INBOX / name).open("ab") as file:
        file.write(data.rstrip() + b"\n")


class Webhook(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        name = self.path.split("/")[1]
        body = self.rfile.read(int(self.headers["Content-Length"]))
        refuses = (INBOX / f"{name}.refuse").exists()
        if not refuses:
            store(name, body)
        while (INBOX / f"{name}.hang").exists():
            time.sleep(0.1)
        self.send_response_only(503 if refuses else 204)
        self.end_headers()


class Mail(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(b"220 ready\r\n")
        for line in self.rfile:
            if line.startswith(b"DATA"):
                self.wfile.write(b"354 continue\r\n")
                store("mail", b"".join(iter(self.rfile.readline, b".\r\n")))
            self.wfile.write(b"250 ok\r\n")


webhook = socketserver.ThreadingTCPServer(("", 8025), Webhook)
mail = socketserver.ThreadingTCPServer(("", 2525), Mail)
INBOX.mkdir()
threading.Thread(target=mail.serve_forever, daemon=True).start()
webhook.serve_forever()
