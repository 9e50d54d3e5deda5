#!/usr/bin/python3
"""Talks to the virtual machine whose sockets are in FOLDER.

qemu.py run FOLDER LINE   runs a shell line through the guest agent. Exits with its status, or with 255
qemu.py events FOLDER     prints "TIME EVENT" for each reset and watchdog expiry, until the machine is off
"""
import base64
import fcntl
import json
import os
import socket
import sys
import time
from typing import Any


def ask(folder: str, command: str, arguments: dict[str, Any]) -> Any:
    # The agent serves one client at a time, and may still send replies to an earlier one.
    with open(f"{folder}/lock", "w") as lock, socket.socket(socket.AF_UNIX) as agent:
        fcntl.flock(lock, fcntl.LOCK_EX)
        agent.settimeout(5 if command == "guest-ping" else 60)
        agent.connect(f"{folder}/agent")
        request_id = os.urandom(6).hex()
        agent.sendall(json.dumps({"execute": command, "arguments": arguments, "id": request_id}).encode() + b"\n")
        for line in agent.makefile("rb"):
            if request_id.encode() in line:
                return json.loads(line)["return"]
        raise OSError("it is off")


def run(folder: str, line: str) -> int:
    begin = time.monotonic()
    # Without this, a command for a machine that is booting would run much later.
    ask(folder, "guest-ping", {})
    words = ["HOME=/root", "LANG=C.UTF-8", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "bash", "-c", line]
    pid = ask(folder, "guest-exec", {"path": "/usr/bin/env", "arg": words, "capture-output": True})["pid"]
    while not (result := ask(folder, "guest-exec-status", {"pid": pid}))["exited"]:
        waited = time.monotonic() - begin
        if waited > 900:
            raise OSError("the command did not end within 900 s")
        # Each question takes the emulated processor from the command.
        time.sleep(min(0.3 + waited / 20, 2))
    sys.stdout.buffer.write(base64.b64decode(result.get("out-data", "")))
    sys.stderr.buffer.write(base64.b64decode(result.get("err-data", "")))
    return int(result.get("exitcode", 128 + result.get("signal", 0)))


def events(folder: str) -> None:
    with socket.socket(socket.AF_UNIX) as monitor:
        monitor.connect(f"{folder}/monitor")
        monitor.sendall(b'{"execute": "qmp_capabilities"}\n')
        for line in monitor.makefile():
            event = json.loads(line).get("event")
            if event in ("WATCHDOG", "RESET"):
                print(f"{time.time():.2f} {event.lower()}", flush=True)


if __name__ == "__main__":
    try:
        match sys.argv[1:]:
            case ["run", folder, line]:
                sys.exit(run(folder, line))
            case ["events", folder]:
                events(folder)
            case _:
                sys.exit(__doc__)
    except (OSError, KeyError, ValueError) as error:
        print(f"{os.path.basename(sys.argv[2])} does not respond: {error}", file=sys.stderr)
        sys.exit(255)
