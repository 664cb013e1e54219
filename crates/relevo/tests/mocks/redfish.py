"""Plays a management controller with Redfish: redfish.py CERTIFICATE_AND_KEY. User fence, password secret, port 443."""

import base64
import json
import ssl
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

import power

SYSTEMS = "/redfish/v1/Systems"
WORDS = "Basic " + base64.b64encode(b"fence:secret").decode()


class Controller(BaseHTTPRequestHandler):
    def answer(self, status, data):
        body = json.dumps(data).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):
        host = self.path.rpartition("/")[2]
        if self.headers.get("Authorization") != WORDS:
            self.answer(401, {"error": {"message": "Unauthorized"}})
        elif self.path.rstrip("/") == "/redfish/v1":
            self.answer(200, {"Systems": {"@odata.id": SYSTEMS}})
        elif self.path == SYSTEMS:
            self.answer(200, {"Members": [{"@odata.id": SYSTEMS + "/" + host} for host in power.HOSTS]})
        elif host in power.HOSTS:
            reset = {"target": self.path + "/Actions/ComputerSystem.Reset"}
            state = "On" if power.is_on(host) else "Off"
            self.answer(200, {"PowerState": state, "Actions": {"#ComputerSystem.Reset": reset}})
        else:
            self.answer(404, {"error": {"message": "no such system"}})

    def do_POST(self):
        host = self.path.split("/")[4]
        kind = json.loads(self.rfile.read(int(self.headers["Content-Length"])))["ResetType"]
        power.switch(host, kind == "On")
        self.answer(200, {})

    def log_message(self, *_):
        pass


server = HTTPServer(("", 443), Controller)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain(sys.argv[1])
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
