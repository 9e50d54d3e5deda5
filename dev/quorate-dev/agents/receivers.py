#!/usr/bin/env python3
"""A webhook on port 8080 and an SMTP server on port 2525, which append what they receive to files.

Usage: receivers.py ADDRESS FOLDER
"""

import email
import email.policy
import sys
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socketserver import StreamRequestHandler, ThreadingTCPServer

ADDRESS, FOLDER = sys.argv[1], Path(sys.argv[2])


def append(name: str, text: str) -> None:
    with (FOLDER / name).open("a", encoding="utf-8") as file:
        file.write(text + "\n")


class Webhook(BaseHTTPRequestHandler):
    """Rejects the first request for a path that contains `busy`."""

    seen: set[str] = set()

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        is_busy = "busy" in self.path and self.path not in self.seen
        self.seen.add(self.path)
        if not is_busy:
            append("posts", f"{self.path} {self.headers['Quorate-Signature']} {body}")
        self.send_response(503 if is_busy else 204)
        self.end_headers()


class Smtp(StreamRequestHandler):
    def handle(self) -> None:
        self.wfile.write(b"220 mock\r\n")
        for line in self.rfile:
            if line == b"DATA\r\n":
                self.wfile.write(b"354 continue\r\n")
                self.receive()
            self.wfile.write(b"250 OK\r\n")

    def receive(self) -> None:
        data = b""
        while (line := self.rfile.readline()) not in (b".\r\n", b""):
            data += line
        mail = email.message_from_bytes(data, policy=email.policy.default)
        body = mail.get_payload(decode=True)
        append("mails", f"Subject: {mail['Subject']}\n{body.decode() if isinstance(body, bytes) else ''}")


threading.Thread(target=ThreadingTCPServer((ADDRESS, 2525), Smtp).serve_forever).start()
ThreadingHTTPServer((ADDRESS, 8080), Webhook).serve_forever()
