"""The command `stele` in the table of faults.

The first argument is its path. clients.py describes the other arguments and the lines."""

import json
import os
import subprocess
import sys
import threading

from gateway_client import GatewayClient
from member_process import dying_with_parent


def say(*words):
    os.write(1, (" ".join(map(str, words)) + "\n").encode())


def command(first, *words):
    endpoints = sys.argv[2].split(",")
    first %= len(endpoints)
    order = ",".join(endpoints[first:] + endpoints[:first])
    return dying_with_parent([sys.argv[1], f"--endpoints={order}", *words])


def watch_at(home, member_id):
    """Returns False if the watch began at another member, whose connection was ready first."""
    has_begun = False
    with subprocess.Popen(command(home, "watch", "watched", "-w", "json"),
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as process:
        for line in process.stdout:
            response = json.loads(line)
            if not has_begun and response["Header"]["member_id"] != member_id:
                process.kill()
                return False
            has_begun = True
            for event in response["Events"] or ():
                say("event", home, event["kv"]["mod_revision"])
    say("ended", home, process.returncode)
    return True


def watch(address):
    status = GatewayClient(address).post("/v3/maintenance/status", {}).body
    while not watch_at(sys.argv[2].split(",").index(address), int(status["header"]["member_id"])):
        pass


def request(number, words):
    done = subprocess.run(command(number, *words), stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, check=False)
    say("failed" if done.returncode else "ok", words[0], *done.stderr.split())


def main():
    for home in sys.argv[3:]:
        threading.Thread(target=watch, args=(home,)).start()
    say("ready")
    for number, line in enumerate(sys.stdin):
        threading.Thread(target=request, args=(number, line.split())).start()


if __name__ == "__main__":
    main()
