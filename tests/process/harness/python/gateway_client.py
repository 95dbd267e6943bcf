"""The JSON gateway as a client without a library sees it, for the tests in Python."""

import base64
import http.client
import json
import socket

PATIENCE_S = 30


def b64(text):
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode()


class Answer:
    """A response: its status, its fields, and every JSON object of its body."""

    def __init__(self, status, fields, text):
        self.status = status
        self.fields = fields
        self.text = text
        self.objects = split_json(text)

    @property
    def body(self):
        assert len(self.objects) == 1, self.text[:500]
        return self.objects[0]

    def __repr__(self):
        return f"{self.status} {self.text[:500]!r}"


def split_json(text):
    """The JSON values that stand one after another in `text`; none if it is no JSON."""
    decoder, values, position = json.JSONDecoder(), [], 0
    try:
        while True:
            while position < len(text) and text[position].isspace():
                position += 1
            if position == len(text):
                return values
            value, position = decoder.raw_decode(text, position)
            values.append(value)
    except ValueError:
        return []


class GatewayClient:
    """client.post("/v3/kv/put", {...}) -> Answer. A body may also be a string, sent as it is."""

    def __init__(self, address):
        self.host, port = address.split(":")
        self.port = int(port)
        self.address = address
        self.fields = {}  # of every request
        self.timeout_s = PATIENCE_S  # of a request that is no stream

    def request(self, method, path, body=None, fields=()):
        connection = http.client.HTTPConnection(self.host, self.port, timeout=self.timeout_s)
        try:
            if body is not None and not isinstance(body, (str, bytes)):
                body = json.dumps(body)
            connection.request(method, path, body, {**self.fields, **dict(fields)})
            response = connection.getresponse()
            text = response.read().decode()
            return Answer(response.status, {k.lower(): v for k, v in response.getheaders()}, text)
        finally:
            connection.close()

    def post(self, path, body, fields=()):
        return self.request("POST", path, body, fields)

    def stream(self, path, body, fields=()):
        return GatewayStream(self, path, body, fields)


class GatewayStream:
    """A streaming answer under way; next() is its next object."""

    def __init__(self, client, path, body, fields=()):
        self.connection = http.client.HTTPConnection(client.host, client.port, timeout=PATIENCE_S)
        text = body if isinstance(body, str) else json.dumps(body)
        self.connection.request("POST", path, text, {**client.fields, **dict(fields)})
        self.response = self.connection.getresponse()
        self.status = self.response.status

    def __iter__(self):
        return self

    def __next__(self):
        line = self.response.readline()
        if not line:
            raise StopIteration
        return json.loads(line)

    def close(self):
        self.connection.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()


class RawConnection:
    """HTTP/1.1 in bytes, where it matters how they are cut."""

    def __init__(self, address):
        host, port = address.split(":")
        self.socket = socket.create_connection((host, int(port)), timeout=PATIENCE_S)
        self.received = b""

    def send(self, data):
        self.socket.sendall(data)

    def take(self, size):
        while len(self.received) < size:
            self._receive()
        taken, self.received = self.received[:size], self.received[size:]
        return taken

    def until(self, mark):
        while mark not in self.received:
            self._receive()
        taken, self.received = self.received.split(mark, 1)
        return taken

    def _receive(self):
        more = self.socket.recv(65536)
        if not more:
            raise EOFError(self.received)
        self.received += more

    def head(self):
        """The status and the fields of the next response."""
        lines = self.until(b"\r\n\r\n").decode().split("\r\n")
        fields = dict(line.lower().split(": ", 1) for line in lines[1:])
        return int(lines[0].split()[1]), fields

    def response(self):
        """The status and the body of a response with a length."""
        status, fields = self.head()
        return status, self.take(int(fields["content-length"])).decode()

    def chunk(self):
        """The next chunk of a response; empty: the last one."""
        size = int(self.until(b"\r\n"), 16)
        data = self.take(size)
        assert self.take(2) == b"\r\n"
        return data

    def close(self):
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
