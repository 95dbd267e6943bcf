"""Reads of more data than the member's memory limit allows (docs/limits.md).

usage: large_read_test.py --server STELED [TEST...]
"""

import concurrent.futures
import os
import sys
import unittest

import grpc
from gateway_client import b64
from members import MembersTest
from memory_cgroup import MemoryCgroup
from wire_client import WireClient

LIMIT_MIB = 256
ALL = {"key": b"k", "range_end": b"l"}


class LargeReadTest(MembersTest):
    def check(self, value_bytes):
        try:
            cgroup = MemoryCgroup(LIMIT_MIB << 20)
        except OSError as error:
            self.skipTest(f"no cgroup: {error}")
        self.addCleanup(cgroup.remove)
        (member,) = self.prepare(1, ["--max-txn-ops=1024"])
        member.wrap = cgroup.wrap
        client = WireClient(member.start().ready().address)
        self.addCleanup(client.close)
        per_mib = (1 << 20) // value_bytes
        for mib in range(LIMIT_MIB):
            client.txn(success=[
                {"request_put": {"key": b"k%03d/%d" % (mib, i), "value": os.urandom(value_bytes)}}
                for i in range(per_mib)])
        for read in (lambda: client.call("KV", "Range", **ALL),
                     lambda: client.call("KV", "Range", **ALL, sort_target=4, sort_order=1),
                     lambda: client.txn(success=[{"request_range": ALL}])):
            with self.assertRaisesRegex(grpc.RpcError, "read in pages"):
                read()

        def page(mib):
            try:
                return len(client.call("KV", "Range", **ALL, limit=mib * per_mib).kvs)
            except grpc.RpcError as error:
                return error.details()

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            self.assertEqual(set(pool.map(page, [30] * 6)), {30 * per_mib})
        for mib in range(6, 110, 8):
            self.assertRegex(str(page(mib)), r"^\d+$|read in pages", mib)
            member.try_call("kv/range", key=b64("k"), range_end=b64("l"), limit=mib * per_mib)
            self.assertIsNotNone(member.try_call("maintenance/status"), mib)

    def test_large_values(self):
        self.check(512 << 10)

    def test_small_values(self):
        self.check(2 << 10)


if __name__ == "__main__":
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
