"""A registry in the lab, which serves one image under every name."""

import base64
import hashlib
import http.server
import json
import threading

from lab_case import fleet_lab

MANIFEST = "application/vnd.oci.image.manifest.v1+json"


class Registry(http.server.ThreadingHTTPServer):
    """`layer` is the image's file system, and `login` is USER:PASSWORD if it wants one."""

    def __init__(self, layer, login=None):
        super().__init__((fleet_lab.CALLER_ADDRESS, 5000), Handler)
        self.files = {"": b"{}"}
        self.authorization = login and "Basic " + base64.b64encode(login.encode()).decode()
        self.layer = self.add("layer.v1.tar", layer)
        self.push("hello")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def add(self, kind, content):
        digest = "sha256:" + hashlib.sha256(content).hexdigest()
        self.files[digest] = content
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": digest,
                "size": len(content)}

    def push(self, greeting):
        """Moves the tag `latest`, and returns its digest."""
        config = {"architecture": "amd64", "os": "linux",
                  "config": {"Cmd": ["/bin/hello"], "Env": [f"GREETING={greeting}"]},
                  "rootfs": {"type": "layers", "diff_ids": [self.layer["digest"]]}}
        self.files["latest"] = json.dumps({
            "schemaVersion": 2, "mediaType": MANIFEST, "layers": [self.layer],
            "config": self.add("config.v1+json", json.dumps(config).encode())}).encode()
        return self.add("manifest.v1+json", self.files["latest"])["digest"]


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        content = self.server.files.get(self.path.rsplit("/", 1)[1])
        code = 404 if content is None else 200
        if self.server.authorization not in (None, self.headers["Authorization"]):
            code, content = 401, b'{"errors": [{"code": "UNAUTHORIZED"}]}'
        self.send_response(code)
        self.send_header("WWW-Authenticate", 'Basic realm="lab"')
        self.send_header("Content-Type", MANIFEST if code == 200 else "application/json")
        self.send_header("Content-Length", str(len(content or b"")))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(content or b"")

    do_HEAD = do_GET

    def log_message(self, *_):
        pass
