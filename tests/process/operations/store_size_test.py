"""What a member reports and derives about its store: the number of keys and the size of its caches.
usage: store_size_test.py --server STELED"""

import re
import sys
import unittest

from members import MembersTest, start_all
from memory_cgroup import MemoryCgroup
from metrics_page import scrape
from waiting import eventually
from wire_client import WireClient

SERVER = None


class StoreSizeTest(MembersTest):
    def start(self):
        return self.bootstrap(1, ["--max-txn-ops=10000"], SERVER)[0]

    def test_keys_total_is_the_number_of_live_keys(self):
        member = self.start()
        client = WireClient(member.address)
        self.addCleanup(client.close)

        def expect_keys(count):
            eventually(lambda: scrape(member.address).value(
                "etcd_debugging_mvcc_keys_total") == count)
        for _ in range(3):
            client.txn(success=[dict(request_put=dict(key=b"%04d" % n)) for n in range(10_000)])
        expect_keys(10_000)
        client.delete(b"0", range_end=b"1")
        expect_keys(9000)
        member.stop()
        start_all([member])
        client.put(b"5000")
        client.put(b"new")
        expect_keys(9001)

    def cache_mib(self, member):
        member.stop()
        start_all([member])
        sizes = re.findall(r"caches and memtables use up to (\d+) MiB", member.log())
        return int(sizes[-1]) if sizes else None

    def test_caches_follow_the_flag(self):
        member = self.start()
        member.flags.append(f"--stele-cache-bytes={40 << 20}")
        self.assertEqual(self.cache_mib(member), 40)

    def test_caches_fit_into_the_cgroup(self):
        try:
            cgroup = MemoryCgroup(128 << 20)
        except OSError as error:
            self.skipTest(f"cannot make a cgroup: {error}")
        self.addCleanup(cgroup.remove)
        member = self.start()
        member.wrap = cgroup.wrap
        cache_mib = self.cache_mib(member)
        client = WireClient(member.address)
        self.addCleanup(client.close)
        keys = [b"%d" % n for n in range(3000)]  # 200 MB, which would fill the default caches
        for key in keys:
            client.put(key, bytes(64 << 10))
        for key in keys:
            client.range(key)
        self.assertEqual(cache_mib, 32)


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:], verbosity=2)
