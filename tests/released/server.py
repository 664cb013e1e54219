"""The service of the upgrade test, and the recipient of its notifications. Runs in a lab host."""

import socket
import ssl
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

# OpenSSL before 3.2 makes this a certificate of X.509 version 1.
CERTIFICATE = (
    "openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=www -keyout /run/key -out /run/request"
    " && openssl x509 -req -in /run/request -key /run/key -out /run/certificate"
)


class Handler(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        status = 503 if self.path != "/" and Path("/run/sick").exists() else 200
        if self.path == "/script":
            self.wfile.write(f"HTTP/1.1 {status} Status\n".encode())
        else:
            self.answer(status)

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        with Path("/run/posts").open("a") as posts:
            print(self.path, file=posts)
        self.answer(200)

    def answer(self, status: int) -> None:
        body = f"{socket.gethostname()}\n".encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def main() -> None:
    subprocess.run(CERTIFICATE, shell=True, check=True)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("/run/certificate", "/run/key")
    context.maximum_version = ssl.TLSVersion.TLSv1_2

    secure = ThreadingHTTPServer(("", 443), Handler)
    secure.socket = context.wrap_socket(secure.socket, server_side=True)
    threading.Thread(target=secure.serve_forever).start()
    ThreadingHTTPServer(("", 80), Handler).serve_forever()


if __name__ == "__main__":
    main()
