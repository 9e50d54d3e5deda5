#!/usr/bin/python3
"""Writes numbered rows to PostgreSQL until it is killed: write-rows.py HOST FILE.

Appends a line to FILE for each acknowledged commit: the time in seconds, the number and the server.
"""
import itertools
import select
import sys
import time
from typing import Any

import psycopg2  # type: ignore
from psycopg2 import extensions

TIMEOUT_S = 2


def wait(connection: Any) -> None:
    """Waits for the server. Unlike the library, it stops waiting for a host that has lost its power."""
    while (state := connection.poll()) != extensions.POLL_OK:
        readers, writers = ([connection], []) if state == extensions.POLL_READ else ([], [connection])
        if not any(select.select(readers, writers, [], TIMEOUT_S)):
            raise psycopg2.OperationalError("timeout")


def main(host: str, path: str) -> None:
    extensions.set_wait_callback(wait)
    acknowledged, connection = open(path, "a", buffering=1), None
    for number in itertools.count():
        time.sleep(0.02)
        try:
            if connection is None:
                connection = psycopg2.connect(host=host, user="postgres", dbname="postgres")
                connection.autocommit = True
            cursor = connection.cursor()
            cursor.execute("INSERT INTO written VALUES (%s) RETURNING current_setting('cluster_name')", (number,))
            print(f"{time.time():.3f}", number, cursor.fetchone()[0], file=acknowledged)
        except psycopg2.Error:
            connection = None


if __name__ == "__main__":
    main(*sys.argv[1:])
