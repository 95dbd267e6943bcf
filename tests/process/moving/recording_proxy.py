"""A gRPC proxy in front of etcd that records the calls and can be cut."""

import concurrent.futures

import grpc

from etcdctl_cluster import free_ports
from wire_client import rpc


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


class RecordingProxy(grpc.GenericRpcHandler):
    def __init__(self, member):
        self.calls, self.credentials = [], member.credentials
        self.refused = set()  # methods
        self.before_call = lambda method, has_token, context: None
        self.address = f"127.0.0.1:{free_ports(1)[0]}"
        self._channel = grpc.insecure_channel(member.address,
                                              [("grpc.max_receive_message_length", -1)])
        self.open()

    def open(self):
        self._server = grpc.server(concurrent.futures.ThreadPoolExecutor(64), [self])
        self._server.add_insecure_port(self.address)
        self._server.start()

    def cut(self):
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
