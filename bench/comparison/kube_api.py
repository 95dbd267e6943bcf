"""A small client of the Kubernetes API on 127.0.0.1."""

import contextlib
import http.client
import json
import ssl
import time
from collections.abc import Callable, Iterator
from typing import Any

from .certificates import Certificates

REQUEST_SECONDS_MAX = 70  # an API server gives up after 60
WATCH_SECONDS = 5

Json = dict[str, Any]


class KubernetesFailed(Exception):
    pass


class Api:
    """Thread-safe. Connections are kept for later requests until close()."""

    def __init__(self, port: int, tls: Certificates) -> None:
        self.port = port
        self._context = ssl.create_default_context(cafile=tls.authority)
        self._context.load_cert_chain(tls.cert, tls.key)
        self._idle: list[http.client.HTTPSConnection] = []

    def close(self) -> None:
        while self._idle:
            self._idle.pop().close()

    def has(self, path: str) -> bool:
        try:
            with self._request("GET", path) as response:
                response.read()
        except KubernetesFailed:
            return False
        return True

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        with self._request(method, path, body) as response:
            result: Json = json.load(response)
        return result

    def watch(self, path_with_query: str) -> Iterator[Json]:
        """The existing objects as ADDED events, then the events of a few seconds."""
        path = f"{path_with_query}&watch=true&timeoutSeconds={WATCH_SECONDS}"
        with self._request("GET", path) as response:
            yield from map(json.loads, response)

    @contextlib.contextmanager
    def _request(self, method: str, path: str,
                 body: Json | None = None) -> Iterator[http.client.HTTPResponse]:
        try:
            connection = self._idle.pop()
        except IndexError:
            connection = http.client.HTTPSConnection(
                "127.0.0.1", self.port, timeout=REQUEST_SECONDS_MAX, context=self._context)
        kind = "strategic-merge-patch+json" if method == "PATCH" else "json"
        try:
            connection.request(method, path, None if body is None else json.dumps(body).encode(),
                               {"Content-Type": f"application/{kind}"})
            response = connection.getresponse()
            if response.status >= 300:
                text = response.read().decode(errors="replace")
                raise KubernetesFailed(f"{method} {path}: status {response.status}: {text[:500]}")
            yield response
        except BaseException as error:
            connection.close()
            if isinstance(error, (OSError, http.client.HTTPException)):
                raise KubernetesFailed(f"{method} {path}: {error}") from error
            raise
        self._idle.append(connection)


def wait_until(what: str, condition: Callable[[], bool], deadline: float) -> None:
    """`deadline` is a value of time.monotonic()."""
    while not condition():
        if time.monotonic() > deadline:
            raise KubernetesFailed(f"timed out waiting for {what}; raise --timeout")
        time.sleep(0.25)
