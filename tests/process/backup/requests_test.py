"""What a backup asks of its bucket: few requests while idle, and none that a policy forbids.

usage: requests_test.py --server STELED [TEST...]
"""

import sys
import time
import unittest

from archive_case import ArchiveCase
from storages import MockS3
from waiting import eventually


class BucketCase(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.s3 = self.use(MockS3(self.root))

    def requests_since(self, moment):
        return [each for each in list(self.s3.requests) if each[0] >= moment]

    def has_read_the_lineage(self):
        paths = [path for _, _, path in list(self.s3.requests)]
        upload = max(at for at, path in enumerate(paths) if "/log/" in path)
        return any("lineage" in path for path in paths[upload:])

    def idle_requests(self, interval_s, duration_s):
        members = self.bootstrap(3)
        self.enable(members[0], self.new_key(), f"--interval={interval_s}s")
        self.await_proof(members[0])
        self.put_archived(members[0], "k", "v")
        eventually(self.has_read_the_lineage, "the look that follows the last upload")
        began = time.monotonic()
        time.sleep(duration_s)  # the period that is counted
        requests = [each for each in self.requests_since(began) if each[0] < began + duration_s]
        self.ask_ok(members[0], "backup", "status")
        return requests


class MinuteTest(BucketCase):
    def test_an_idle_cluster_of_three_makes_at_most_ten_requests_in_any_minute(self):
        times = [at for at, _, _ in self.idle_requests(10, 300)]
        most = max(sum(first <= at < first + 60 for at in times) for first in times)
        print(f"{len(times) / 5:.1f} requests a minute, and at most {most} in any minute")
        self.assertLessEqual(most, 10)


class IdleTest(BucketCase):
    def test_an_idle_cluster_of_three_makes_eight_requests_in_six_intervals(self):
        """The other two of a minute write and remove the mark of the archive's end."""
        requests = [each for each in self.idle_requests(1, 12) if "/quiet/" not in each[2]]
        self.assertTrue(0 < len(requests) <= 2 * 8, requests)

    def test_a_server_without_conditional_writes_takes_claims(self):
        self.s3.rule = lambda _method, _key, headers: (
            headers["If-None-Match"] and (501, "NotImplemented"))
        (member,) = self.bootstrap(1)
        self.enable(member)
        member.stop()
        self.put_archived(member.start().ready(), "k", "v")
        self.await_states("production")

    def test_a_claim_that_another_wins_at_the_last_moment_is_lost(self):
        def claim_first(method, key, _headers):
            if method == "PUT" and "/claims/" in key:
                self.s3.objects[key] = b"0123456789abcdef"

        (member,) = self.bootstrap(1)
        self.enable(member)
        member.stop()
        self.s3.rule = claim_first
        self.await_problem(member.start(), "has used its URL")


class PolicyTest(BucketCase):
    """Like Ceph under a policy that allows listing only below a prefix."""

    def setUp(self):
        super().setUp()
        self.is_refused = lambda _method, _key: False
        self.s3.rule = lambda method, key, _: (403, "AccessDenied") if self.is_refused(
            method, key) or (method == "GET" and key and key not in self.s3.objects) else None
        (self.member,) = self.bootstrap(1)

    def test_a_backup_works_and_survives_a_restart(self):
        self.enable(self.member, self.new_key())
        self.member.stop()
        self.put_archived(self.member.start().ready(), "k", "v")
        self.ask_ok(self.member, "backup", "now")
        self.assertIn("intact", self.ask_ok(self.member, "backup", "verify", "--all").stdout)
        self.await_states("production")

    def test_an_object_that_may_not_be_read_is_not_missing(self):
        self.enable(self.member)
        self.ask_ok(self.member, "backup", "disable")
        (marker,) = [name for name in list(self.s3.objects) if name.endswith("/stele-backup")]
        self.is_refused = lambda method, key: (method, key) == ("GET", marker)
        self.assert_fails(self.try_enable(self.member), "403 AccessDenied")
        self.assertEqual(self.s3.puts.count(marker), 1)

    def test_without_listing_the_error_names_the_permissions(self):
        self.is_refused = lambda _method, key: not key
        self.assert_fails(self.try_enable(self.member), "s3:ListBucket for the prefix")
        self.assertEqual(self.s3.puts, [])


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
