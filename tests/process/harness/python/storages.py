"""Places for an archive that can fail for a while: a directory, a mock of S3, and MinIO."""

import hashlib
import http.client
import http.server
import os
import random
import ssl
import subprocess
import threading
import time
import urllib.parse
from xml.sax.saxutils import escape

from botocore.auth import S3SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from etcdctl_cluster import PATIENCE_S, dying_with_parent, free_ports

ACCESS_KEY = "test-access-key"
SECRET_KEY = "test/secret+key-0123456789"


class Directory:
    def __init__(self, root):
        self.path = root / "archive"
        self.url = f"file://{self.path}"
        self.flags = []

    def fail(self):
        """As a mount that has gone: an empty directory is in its place."""
        self.path.rename(self.path.with_name("unmounted"))
        self.path.mkdir()

    def recover(self):
        self.path.rename(self.path.with_name(f"mount-point-{time.monotonic()}"))
        self.path.with_name("unmounted").rename(self.path)

    def objects(self, part):
        return sorted(path for path in self.path.glob(f"*/{part}/**/*") if path.is_file())

    def close(self):
        pass


def s3_flags(root, port, scheme="http"):
    path = root / "credentials"
    path.write_text(f"[default]\naws_access_key_id = {ACCESS_KEY}\n"
                    f"aws_secret_access_key = {SECRET_KEY}\n")
    return [f"--s3-endpoint={scheme}://127.0.0.1:{port}", f"--s3-credentials-file={path}"]


def signer():
    return S3SigV4Auth(Credentials(ACCESS_KEY, SECRET_KEY), "s3", "us-east-1")


class MockHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def is_signed(self, body):
        fields = dict(part.strip().split("=", 1) for part in
                      self.headers.get("Authorization", "x x=").split(" ", 1)[1].split(","))
        headers = {name: self.headers[name] for name in fields.get("SignedHeaders", "").split(";")}
        if headers.get("x-amz-content-sha256") != hashlib.sha256(body).hexdigest():
            return False
        request = AWSRequest(self.command, f"http://{self.headers['Host']}{self.path}", headers)
        request.context["timestamp"] = self.headers["X-Amz-Date"]
        text = signer().string_to_sign(request, signer().canonical_request(request))
        return signer().signature(text, request) == fields.get("Signature")

    def reply(self, status, body=b""):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def refuse(self, status, code):
        self.reply(status, f"<Error><Code>{code}</Code><Key>{ACCESS_KEY}</Key></Error>".encode())

    def serve(self):
        mock = self.server.mock
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        mock.answering.wait()
        mock.requests.append((time.monotonic(), self.command, self.path))
        url = urllib.parse.urlsplit(self.path)
        path = urllib.parse.unquote(url.path)
        is_in_host = self.headers["Host"].startswith("bucket.")
        bucket, _, key = ("bucket" + path if is_in_host else path[1:]).partition("/")
        if not self.is_signed(body):
            return self.refuse(403, "SignatureDoesNotMatch")
        if bucket != "bucket":
            return self.refuse(404, "NoSuchBucket")
        if refusal := mock.rule(self.command, key, self.headers):
            return self.refuse(*refusal)
        if self.command == "GET" and key in mock.cold:
            return self.refuse(403, "InvalidObjectState")
        if mock.random.random() < mock.failure_rate:
            return self.refuse(503, "SlowDown")
        with mock.lock:
            if self.headers["If-None-Match"] == "*" and key in mock.objects:
                return self.refuse(412, "PreconditionFailed")
            result = mock.perform(self.command, key, dict(urllib.parse.parse_qsl(url.query)), body)
        if mock.random.random() < mock.failure_rate:
            self.close_connection = True  # done, but the response is lost
            return None
        return self.refuse(404, "NoSuchKey") if result is None else self.reply(200, result)

    do_GET = do_PUT = do_DELETE = serve  # noqa: N815


class MockS3:
    """Checks signatures with botocore, and lists seven keys on a page."""

    def __init__(self, root, address="127.0.0.1", tls_pair=None):
        self.objects = {}
        self.puts = []
        self.requests = []  # each is its time, method and path
        self.cold = set()
        self.rule = lambda method, key, headers: None  # may return a status and an error code
        self.random = random.Random(1)
        self.failure_rate = 0
        self.lock = threading.RLock()
        self.answering = threading.Event()
        self.answering.set()
        self.server = http.server.ThreadingHTTPServer((address, 0), MockHandler)
        if tls_pair:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            tls.load_cert_chain(tls_pair.certificate, tls_pair.key)
            self.server.socket = tls.wrap_socket(self.server.socket, server_side=True)
        self.server.mock = self
        self.server.handle_error = lambda *_: None
        threading.Thread(target=self.server.serve_forever, daemon=True).start()
        self.url = "s3://bucket/my clüster+1"
        self.flags = s3_flags(root, self.server.server_port, "https" if tls_pair else "http")

    def perform(self, method, key, query, body):
        with self.lock:
            if method == "GET":
                return self.objects.get(key) if key else self.listing(query)
            if method == "PUT":
                self.objects[key] = body
                self.puts.append(key)
                self.cold.discard(key)
            else:
                self.objects.pop(key, None)
            return b""

    def listing(self, query):
        prefix = query.get("prefix", "")
        names = {key for key in self.objects if key.startswith(prefix)}
        form = "<Contents><Key>{}</Key><StorageClass>{}</StorageClass></Contents>"
        if "delimiter" in query:
            names = {key[:key.index("/", len(prefix)) + 1] for key in names
                     if "/" in key[len(prefix):]}
            form = "<CommonPrefixes><Prefix>{}</Prefix></CommonPrefixes>"
        names = sorted(name for name in names if name > query.get("continuation-token", ""))
        text = "".join(form.format(escape(name), "GLACIER" if name in self.cold else "STANDARD")
                       for name in names[:7])
        if len(names) > 7:
            text += ("<IsTruncated>true</IsTruncated>"
                     f"<NextContinuationToken>{escape(names[6])}</NextContinuationToken>")
        return f'<ListBucketResult xmlns="urn:test">{text}</ListBucketResult>'.encode()

    def fail(self):
        self.answering.clear()

    def recover(self):
        self.answering.set()

    def close(self):
        self.recover()
        self.server.shutdown()
        self.server.server_close()


class Minio:
    def __init__(self, root, program):
        self.port, console = free_ports(2)
        self.command = [program, "server", "--quiet", f"--address=127.0.0.1:{self.port}",
                        f"--console-address=127.0.0.1:{console}", f"--certs-dir={root}/certs",
                        root / "minio"]
        self.url = "s3://bucket/my clüster+1"
        self.flags = s3_flags(root, self.port)
        self.process = None
        self.recover()

    def recover(self):
        self.process = subprocess.Popen(
            dying_with_parent(self.command), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env={**os.environ, "MINIO_ROOT_USER": ACCESS_KEY, "MINIO_ROOT_PASSWORD": SECRET_KEY,
                 "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"})
        deadline = time.monotonic() + 2 * PATIENCE_S
        while self.make_bucket() not in (200, 409):
            assert time.monotonic() < deadline, "MinIO does not start"
            time.sleep(0.1)

    def make_bucket(self):
        request = AWSRequest("PUT", f"http://127.0.0.1:{self.port}/bucket", data=b"")
        signer().add_auth(request)
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=PATIENCE_S)
        try:
            connection.request("PUT", "/bucket", b"", dict(request.headers))
            return connection.getresponse().status
        except (OSError, http.client.HTTPException):
            return None
        finally:
            connection.close()

    def fail(self):
        self.process.kill()
        self.process.wait()

    close = fail
