#!/usr/bin/python3
"""A service that stores records, and a client that notes which of them were acknowledged.

ledger serve FILE           appends each received line to FILE, and replies once it is on the disk
ledger write ADDRESS NAME   sends NAME-1, NAME-2, … and prints "TIME NODE RECORD" for each reply
"""
import fcntl
import itertools
import os
import socket
import sys
import time

PORT = 7000


def append(ledger: int, record: bytes) -> bool:
    # With O_APPEND, GFS2 and OCFS2 let two nodes write at the same offset. Only a lock and a new
    # look at the size prevent that.
    fcntl.lockf(ledger, fcntl.LOCK_EX)
    try:
        written = os.pwrite(ledger, record, os.fstat(ledger).st_size)
        os.fsync(ledger)
        return written == len(record)
    finally:
        fcntl.lockf(ledger, fcntl.LOCK_UN)


def serve(path: str) -> None:
    ledger = os.open(path, os.O_WRONLY | os.O_CREAT, 0o644)
    server = socket.create_server(("", PORT))
    while True:
        client, _ = server.accept()
        with client:
            try:
                client.settimeout(5)
                record = client.makefile("rb").readline()
                if record.endswith(b"\n") and append(ledger, record):
                    client.sendall(socket.gethostname().encode() + b"\n")
            except OSError as error:
                print(error, file=sys.stderr)


def write(address: str, name: str) -> None:
    for number in itertools.count(1):
        try:
            with socket.create_connection((address, PORT), timeout=3) as server:
                server.sendall(f"{name}-{number}\n".encode())
                node = server.makefile().readline()
        except OSError:
            node = ""
        if node.endswith("\n"):
            print(f"{time.time():.2f} {node.strip()} {name}-{number}", flush=True)
        time.sleep(0.1)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["serve", path]:
            serve(path)
        case ["write", address, name]:
            write(address, name)
        case _:
            sys.exit(__doc__)
