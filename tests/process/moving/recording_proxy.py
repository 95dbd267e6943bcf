"""A gRPC proxy in front of etcd that records the calls and can be cut."""

import concurrent.futures
import contextlib
import select
import socket
import socketserver
import threading

import grpc

from etcdctl_cluster import free_ports
from wire_client import rpc


def host_and_port(address):
    host, _, port = address.partition(":")
    return host, int(port)


def action_of(method, request):
    """The method's name, refined where its effect depends on the request."""
    if method == "Txn":
        txn = rpc.TxnRequest.FromString(request)
        reads = all(each.HasField("request_range") for each in [*txn.success, *txn.failure])
        return "read" if reads else method
    if method == "Alarm":
        return rpc.AlarmRequest.AlarmAction.Name(rpc.AlarmRequest.FromString(request).action)
    if method == "Watch" and rpc.WatchRequest.FromString(request).create_request.fragment:
        return "Watch with fragments"
    return method


class MetricsDoor(socketserver.ThreadingTCPServer):
    """Passes HTTP's GET requests to etcd itself, and all other connections to the proxy."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, address, proxy, etcd):
        super().__init__(host_and_port(address), None)
        self.proxy, self.etcd = proxy, etcd
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def finish_request(self, request, client_address):
        target = self.etcd if request.recv(3, socket.MSG_PEEK) == b"GET" else self.proxy
        with contextlib.suppress(OSError), socket.create_connection(host_and_port(target)) as to:
            for each in request, to:
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (ready := select.select([request, to], [], [])[0][0]).recv(1 << 16):
                (to if ready is request else request).sendall(data)


class RecordingProxy(grpc.GenericRpcHandler):
    def __init__(self, member, has_metrics=False):
        self.calls, self.credentials = [], member.credentials
        self.refused = set()  # methods
        self.before_call = lambda method, has_token, context: None
        self.address, inner = (f"127.0.0.1:{port}" for port in free_ports(2))
        self._grpc_address = inner if has_metrics else self.address
        self._etcd_address, self._door = member.address, None
        self._channel = grpc.insecure_channel(member.address,
                                              [("grpc.max_receive_message_length", -1)])
        self.open()

    def open(self):
        self._server = grpc.server(concurrent.futures.ThreadPoolExecutor(64), [self])
        self._server.add_insecure_port(self._grpc_address)
        self._server.start()
        if self._grpc_address != self.address:
            self._door = MetricsDoor(self.address, self._grpc_address, self._etcd_address)

    def cut(self):
        if door := self._door:
            self._door = None
            door.shutdown()
            door.server_close()
        self._server.stop(None).wait()

    def take(self):
        """The different actions since the last call."""
        calls, self.calls = self.calls, []
        return set(calls)

    def service(self, details):
        def relay(requests, context):
            first = next(requests)
            self.calls.append(action_of(details.method.rpartition("/")[2], first))
            if details.method.rpartition("/")[2] in self.refused:
                context.abort(grpc.StatusCode.UNAVAILABLE, "refused by the test")
            token = [each for each in context.invocation_metadata() if each.key == "token"]
            self.before_call(details.method.rpartition("/")[2], bool(token), context)
            responses = self._channel.stream_stream(details.method)(iter([first]), metadata=token)
            context.add_callback(responses.cancel)
            try:
                yield from responses
            except grpc.RpcError as error:
                context.abort(error.code(), error.details())

        return grpc.stream_stream_rpc_method_handler(relay)
