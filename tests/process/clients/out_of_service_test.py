"""`stele` against mock members that refuse or hold requests. usage: --server STELED"""

import concurrent.futures
import subprocess
import threading
import unittest

import grpc
from command_case import SERVER
from member_process import PATIENCE_S, plain_environment
from shards import ShardLoader
from wire_client import rpc

UNAVAILABLE = grpc.StatusCode.UNAVAILABLE
COMMANDS = ("get k", "get k --stream", "put k v", "del k", "member list --consistency=l",
            "lease grant 60", "lease keep-alive --once 1")
RESPONSES = {"Authenticate": rpc.AuthenticateResponse(token="t").SerializeToString(),
             "LeaseKeepAlive": rpc.LeaseKeepAliveResponse(ID=1, TTL=60).SerializeToString()}


def refuse(method, context):
    if method != "Check":
        context.abort(UNAVAILABLE, "there is no connection available")


def lack_leader(method, context):
    """Like etcd, it holds the requests that do not require a leader."""
    if ("hasleader", "true") in context.invocation_metadata():
        context.abort(UNAVAILABLE, "etcdserver: no leader")
    if method != "Check":
        ended = threading.Event()
        context.add_callback(ended.set)
        ended.wait(PATIENCE_S)
        context.abort(UNAVAILABLE, "etcdserver: request timed out")


class AnyMethod(grpc.GenericRpcHandler):
    def __init__(self, number, handle):
        self.number, self.handle = number, handle

    def service(self, details):
        method = details.method.rsplit("/", 1)[1]
        return grpc.stream_stream_rpc_method_handler(
            lambda requests, context: self.handle(self.number, method, requests, context))


class MockCase(unittest.TestCase):
    def stele(self, command, handle, members=3):
        """`handle(member, method, requests, context)` yields the serialized responses."""
        endpoints = []
        for number in range(members):
            server = grpc.server(concurrent.futures.ThreadPoolExecutor(8),
                                 [AnyMethod(number, handle)])
            endpoints.append(f"127.0.0.1:{server.add_insecure_port('127.0.0.1:0')}")
            server.start()
            self.addCleanup(server.stop, 0)
        return subprocess.run(
            [SERVER.parent / "stele", "--endpoints=" + ",".join(endpoints), *command.split()],
            capture_output=True, text=True, timeout=PATIENCE_S, check=False,
            env=plain_environment())


class RefusalTest(MockCase):
    def run_with(self, fault, command, faulty=1):
        """The first `faulty` members that the command turns to have the fault."""
        affected, self.served = set(), []

        def handle(member, method, requests, context):
            next(requests)
            if len(affected) < faulty:
                affected.add(member)
            if member in affected:
                fault(method, context)
            if method not in ("Check", "Authenticate"):
                self.served.append(method)
            yield RESPONSES.get(method, b"")

        return self.stele(command, handle)

    def check_commands(self, fault):
        for command in COMMANDS:
            for login in ("", " --user=u:p"):
                done = self.run_with(fault, command + login)
                self.assertEqual((done.returncode, len(self.served)), (0, 1), done)

    def test_commands_pass_over_a_member_that_refuses(self):
        self.check_commands(refuse)

    def test_commands_pass_over_a_member_without_a_leader(self):
        self.check_commands(lack_leader)

    def test_a_write_waits_at_a_member_during_an_election(self):
        def elect(method, context):
            if ("hasleader", "true") in context.invocation_metadata():
                lack_leader(method, context)

        done = self.run_with(elect, "put k v", faulty=3)
        self.assertEqual((done.returncode, self.served), (0, ["Put"]), done)

    def test_a_write_with_an_unknown_outcome_is_not_repeated(self):
        for text in ("etcdserver: request timed out", "etcdserver: leader changed"):
            done = self.run_with(lambda _, context: context.abort(UNAVAILABLE, text), "put k v")
            self.assertEqual((done.returncode, self.served), (1, []), done)

    def test_the_error_says_what_to_do_when_all_refuse(self):
        for command in ("put k v", "get k --user=u:p"):
            done = self.run_with(refuse, command + " --command-timeout=2.3s", faulty=3)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr,
                             "context deadline exceeded: .*out of service.*quorum.*`stele status`")


class QuietWatchTest(MockCase):
    def resumed_revision(self, version):
        """A periodic notification reports revision 20, and a requested one revision 30."""
        starts = []

        def watch(requests):
            create = rpc.WatchRequest.FromString(next(requests)).create_request
            starts.append(create.start_revision)
            yield {"created": True}
            if len(starts) > 1:
                yield {"canceled": True}
                return
            if create.progress_notify:
                yield {"header": {"revision": 20}}
            asked = concurrent.futures.ThreadPoolExecutor(1).submit(next, requests)
            if concurrent.futures.wait([asked], timeout=8).done:
                yield {"header": {"revision": 30}, "watch_id": -1}

        def handle(_member, method, requests, _context):
            if method == "Status":
                return iter([rpc.StatusResponse(version=version).SerializeToString()])
            return (rpc.WatchResponse(**fields).SerializeToString() for fields in watch(requests))

        self.assertEqual(self.stele("watch k --rev=1", handle, members=1).stdout, "")
        return starts[1]

    def test_it_resumes_after_requested_progress(self):
        self.assertEqual(self.resumed_revision("3.5.13"), 31)

    def test_an_old_server_is_not_asked_for_progress(self):
        self.assertEqual(self.resumed_revision("3.5.7"), 21)


if __name__ == "__main__":
    unittest.main(argv=[__file__], verbosity=2, testLoader=ShardLoader())
