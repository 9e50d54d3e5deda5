#!/usr/bin/python3
"""client.py ADDRESS: requests the web page, which names its host, and prints "TIME HOST" for each reply."""
import http.client
import sys
import time


def host_of_page(address: str) -> str | None:
    server = http.client.HTTPConnection(address, timeout=0.5)
    try:
        server.request("GET", "/")
        reply = server.getresponse()
        return reply.read().decode().strip() if reply.status == 200 else None
    except (OSError, http.client.HTTPException):
        return None
    finally:
        server.close()


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    while True:
        if host := host_of_page(sys.argv[1]):
            print(f"{time.time():.2f} {host}", flush=True)
        time.sleep(0.1)
