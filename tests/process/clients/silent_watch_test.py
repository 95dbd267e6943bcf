"""A watch that gets no first response is opened again. usage: --server STELED"""

import concurrent.futures
import subprocess
import unittest

import grpc
from command_case import SERVER, main
from etcdctl_cluster import PATIENCE_S

CREATED = b"\x18\x01"
PUT_OF_K = b"\x5a\x0a\x12\x08\x0a\x01k\x18\x02\x2a\x01v"
CANCELED = b"\x20\x01"


class SilentWatchTest(unittest.TestCase):
    def test_the_second_stream_delivers(self):
        answers = [[], [CREATED, PUT_OF_K, CANCELED]]

        def watch(requests, _context):
            for _ in requests:
                yield from answers.pop(0)

        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4), [
            grpc.method_handlers_generic_handler(
                "etcdserverpb.Watch", {"Watch": grpc.stream_stream_rpc_method_handler(watch)})])
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        self.addCleanup(server.stop, 0)
        done = subprocess.run(
            [SERVER.parent / "stele", f"--endpoints=127.0.0.1:{port}", "watch", "k",
             f"--dial-timeout={PATIENCE_S}s", f"--command-timeout={PATIENCE_S}s"],
            capture_output=True, text=True, timeout=PATIENCE_S, check=False)
        self.assertEqual(done.stdout, "PUT\nk\nv\n", done.stderr)


if __name__ == "__main__":
    main()
