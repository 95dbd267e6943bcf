#!/usr/bin/python3
"""A web service with a periodic job. It knows nothing of the store.

app.py serve HOST:PORT COMMAND...   serves $GREETING, and runs the command beside that
app.py report NAME                  the job, of which only one copy may run
"""

import http.server
import os
import signal
import subprocess
import sys
import threading
import time

GREETING = os.environ["GREETING"]
DRAIN_SECONDS = float(os.environ["DRAIN_SECONDS"])


class Greeter(http.server.BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f"{GREETING}\n".encode())

    def log_request(self, code: int | str = "", size: int | str = "") -> None:
        pass


def serve(address: str, command: list[str]) -> int:
    host, port = address.rsplit(":", 1)
    with http.server.ThreadingHTTPServer((host, int(port)), Greeter) as server:
        server.daemon_threads = False  # closing the server then waits for open requests
        job = subprocess.Popen(command)
        signal.signal(signal.SIGTERM, lambda *_: job.terminate())
        threading.Thread(target=server.serve_forever, daemon=True).start()
        code = job.wait()
        # After SIGTERM the record is gone, but clients may still have the address.
        time.sleep(DRAIN_SECONDS)
        server.shutdown()
    return code


def report(name: str) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    while True:
        print(f"report {os.environ['STELE_FENCING_TOKEN']} from {name}", flush=True)
        time.sleep(1)


if __name__ == "__main__":
    if sys.argv[1] == "serve":
        sys.exit(serve(sys.argv[2], sys.argv[3:]))
    report(sys.argv[2])
