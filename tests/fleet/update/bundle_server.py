"""An HTTP server for bundles, which can serve ranges and can stall."""

import http.server
import threading
import time


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        server = self.server
        start = int(self.headers.get("Range", "bytes=0-")[6:-1])
        server.starts.append(start)
        path = server.directory / self.path.rsplit("/", 1)[1]
        if not path.is_file():
            self.send_error(404)
            return
        content = path.read_bytes()
        if start >= len(content):
            self.send_error(416)
            return
        if not server.serves_ranges:
            start = 0
        self.send_response(206 if start else 200)
        if start:
            self.send_header("Content-Range", f"bytes {start}-{len(content) - 1}/{len(content)}")
        self.send_header("Content-Length", str(len(content) - start))
        self.end_headers()
        half = max(start, len(content) // 2)
        try:
            self.wfile.write(content[start:half])
            while server.stalls:
                time.sleep(0.05)
            self.wfile.write(content[half:])
        except OSError:
            pass  # the client has gone

    def log_message(self, *_):
        pass


class BundleServer(http.server.ThreadingHTTPServer):
    def __init__(self, address, directory):
        super().__init__((address, 0), Handler)
        self.directory = directory
        self.starts = []  # the offset that each request asked for
        self.stalls = False  # in the middle of a file
        self.serves_ranges = True
        threading.Thread(target=self.serve_forever, daemon=True).start()
