"""What /metrics says, side by side with Debian's etcd: every metric that etcd has is there with the
same type, labels and buckets, or docs/metrics.md says why not. usage: metrics_test.py --server STELED"""

import collections
import fnmatch
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.error
import urllib.request

from etcdctl_cluster import PATIENCE_S, etcdctl_environment
from members import Cluster, MembersTest
from metrics_document import metrics_document
from metrics_page import scrape
from waiting import eventually
from wire_client import WireClient, failure_of

SERVER = None
ETCD = "etcd"
DOCUMENT = pathlib.Path(__file__).resolve().parents[3] / "docs" / "metrics.md"


def absent_by_the_document():
    """Patterns in the first column of the document's table of what is not there."""
    text = DOCUMENT.read_text(encoding="utf-8")
    section = text[text.index("## What etcd has and Stele has not"):]
    rows = re.findall(r"^\| (`[^|]*) \|", section, re.M)
    return [name for row in rows for name in re.findall(r"`([^`]+)`", row)]


def use(address):
    """The same requests for every server."""
    commands = [["put", "k", "v"], ["put", "k", "w"], ["get", "k"], ["del", "k"],
                ["lease", "grant", "100"], ["endpoint", "status"], ["endpoint", "hashkv"],
                ["compaction", "2"], ["member", "list"], ["alarm", "list"], ["defrag"]]
    for command in commands:
        subprocess.run(["etcdctl", *command], env=etcdctl_environment([address]), check=True,
                       capture_output=True, timeout=PATIENCE_S)


def get(url):
    try:
        with urllib.request.urlopen(url, timeout=PATIENCE_S) as answer:
            return answer.status, answer.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


class MetricsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        temporary = tempfile.TemporaryDirectory(prefix="stele-metrics-")
        cls.addClassCleanup(temporary.cleanup)
        directory = pathlib.Path(temporary.name)
        flags = ["--metrics=extensive"]
        cls.stele = Cluster(SERVER, directory / "stele", flags=flags).start()
        cls.addClassCleanup(cls.stele.stop)
        cls.etcd = Cluster(ETCD, directory / "etcd", flags=flags).start()
        cls.addClassCleanup(cls.etcd.stop)
        for cluster in (cls.stele, cls.etcd):
            use(cluster.clients[0])
        cls.ours = scrape(cls.stele.clients[0])
        cls.theirs = scrape(cls.etcd.clients[0])

    def test_all_of_etcds_are_there_or_the_document_says_why_not(self):
        patterns = absent_by_the_document()
        missing = set(self.theirs.families) - set(self.ours.families)
        unexplained = {name for name in missing
                       if not any(fnmatch.fnmatch(name, pattern) for pattern in patterns)}
        self.assertEqual(unexplained, set())
        for pattern in patterns:
            with self.subTest(pattern):
                self.assertFalse(fnmatch.filter(self.ours.families, pattern), "it is there")

    def test_types_labels_and_buckets_are_etcds(self):
        shared = set(self.theirs.families) & set(self.ours.families)
        self.assertGreater(len(shared), 60)
        for name in sorted(shared):
            ours, theirs = self.ours.families[name], self.theirs.families[name]
            with self.subTest(name):
                self.assertEqual(ours.kind, theirs.kind)
                self.assertEqual(ours.label_names(), theirs.label_names())
                self.assertEqual(ours.bounds(), theirs.bounds())

    def test_calls_have_etcds_methods_types_and_codes(self):
        def values(page, name, label):
            return {labels[label] for _, labels, _ in page.families[name].samples}

        started = "grpc_server_started_total"
        rows = {(labels["grpc_service"], labels["grpc_method"], labels["grpc_type"])
                for _, labels, _ in self.theirs.families[started].samples}
        ours = {(labels["grpc_service"], labels["grpc_method"], labels["grpc_type"])
                for _, labels, _ in self.ours.families[started].samples}
        self.assertEqual(rows - ours, set())
        handled = "grpc_server_handled_total"
        self.assertEqual(values(self.ours, handled, "grpc_code"),
                         values(self.theirs, handled, "grpc_code"))

    def test_the_same_requests_count_the_same(self):
        for name, labels in [
                ("etcd_mvcc_put_total", {}), ("etcd_mvcc_delete_total", {}),
                ("etcd_mvcc_txn_total", {}), ("etcd_debugging_lease_granted_total", {}),
                ("etcd_debugging_lease_ttl_total_sum", {}),
                ("etcd_debugging_mvcc_total_put_size_in_bytes", {}),
                ("etcd_debugging_mvcc_current_revision", {}),
                ("etcd_debugging_mvcc_compact_revision", {}),
                ("grpc_server_started_total", {"grpc_method": "Put"}),
                ("grpc_server_handled_total", {"grpc_method": "Put", "grpc_code": "OK"}),
                ("grpc_server_handling_seconds_count", {"grpc_method": "Put"}),
                ("grpc_server_msg_received_total", {"grpc_method": "Range"}),
                ("grpc_server_msg_sent_total", {"grpc_method": "Range"}),
                ("etcd_server_client_requests_total", {"type": "unary"}),
        ]:
            with self.subTest(name=name, **labels):
                self.assertEqual(self.ours.value(name, **labels), self.theirs.value(name, **labels))

    def test_rooms_have_counted(self):
        self.assertGreater(self.ours.value("etcd_disk_wal_fsync_duration_seconds_count"), 0)
        self.assertGreater(self.ours.value("etcd_disk_wal_fsync_duration_seconds_sum"), 0)
        self.assertGreater(self.ours.value("etcd_disk_wal_write_bytes_total"), 0)
        self.assertGreater(self.ours.value("etcd_disk_backend_commit_duration_seconds_count"), 0)
        self.assertEqual(self.ours.value("etcd_disk_backend_defrag_duration_seconds_count"), 1)
        self.assertEqual(self.ours.value("etcd_mvcc_hash_rev_duration_seconds_count"), 1)
        self.assertGreater(
            self.ours.value("etcd_debugging_mvcc_db_compaction_total_duration_milliseconds_count"), 0)
        self.assertLess(
            abs(self.ours.value("etcd_debugging_mvcc_db_compaction_last") - time.time()), 600)
        self.assertGreater(self.ours.value("stele_log_entries_per_sync_count"), 0)
        self.assertEqual(self.ours.value("etcd_network_active_peers"), 2)
        self.assertGreater(self.ours.value("etcd_network_peer_sent_bytes_total"), 0)
        self.assertGreater(self.ours.value("etcd_network_peer_received_bytes_total"), 0)
        self.assertEqual(self.ours.value("process_start_time_seconds"),
                         scrape(self.stele.clients[0]).value("process_start_time_seconds"))
        self.assertLess(abs(self.ours.value("process_start_time_seconds") - time.time()), 600)


class DocumentTest(unittest.TestCase):
    def test_the_page_is_current(self):
        directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        cluster = Cluster(SERVER, directory / "stele", members=1, flags=["--metrics=extensive"])
        self.addCleanup(cluster.start().stop)
        address = cluster.clients[0]
        subprocess.run([pathlib.Path(SERVER).with_name("stele"), "--endpoints", address,
                        "quota", "set", "--prefix=/a/", "--keys=1"],
                       check=True, capture_output=True, timeout=PATIENCE_S)
        eventually(lambda: "stele_quota_used" in scrape(address).families)
        _, exposition = get(f"http://{address}/metrics")
        current = metrics_document(DOCUMENT.read_text(encoding="utf-8"), exposition)
        if "STELE_WRITE_DOCS" in os.environ:
            DOCUMENT.write_text(current, encoding="utf-8")
        self.assertEqual(DOCUMENT.read_text(encoding="utf-8"), current,
                         "run this test with STELE_WRITE_DOCS=1 in the environment")


class NewerMetricsTest(unittest.TestCase):
    """Those of etcd 3.6 and 3.7, which Debian's etcd lacks."""

    def test_the_watch_send_loop_and_the_feature_gates(self):
        temporary = tempfile.TemporaryDirectory(prefix="stele-newer-")
        self.addCleanup(temporary.cleanup)
        cluster = Cluster(SERVER, pathlib.Path(temporary.name) / "stele", members=1,
                          flags=["--watch-progress-notify-interval=100ms",
                                 "--feature-gates=LeaseCheckpoint=true,PriorityRequest=true"])
        cluster.start()
        self.addCleanup(cluster.stop)
        address = cluster.clients[0]
        client = WireClient(address)
        self.addCleanup(client.close)

        def loop(name, part="count"):
            return scrape(address).value(
                f"etcd_debugging_server_watch_send_loop_{name}_seconds_{part}")

        names = ["watch_stream_duration", "watch_stream_duration_per_event",
                 "control_stream_duration", "progress_duration"]
        client.put(b"k")
        self.assertEqual([loop(name) for name in names], [0, 0, 0, 0])
        request = b'{"create_request":{"key":"aw==","start_revision":1,"progress_notify":true}}'
        with urllib.request.urlopen(f"http://{address}/v3/watch", request, PATIENCE_S):
            eventually(lambda: loop(names[0]) == 1)  # from history
            client.put(b"other")
            client.put(b"k")
            eventually(lambda: [loop(name) for name in names[:2]] == [2, 2])
            eventually(lambda: loop(names[2]) >= 2 and loop(names[3]) >= 1)
        self.assertGreater(loop(names[0], "sum"), 0)

        page = scrape(address)
        gates = {labels["name"]: (labels["stage"], value)
                 for _, labels, value in page.families["etcd_server_feature_enabled"].samples}
        self.assertEqual(gates["FastLeaseKeepAlive"], ("BETA", 1))
        self.assertEqual(gates["LeaseCheckpoint"], ("ALPHA", 1))
        self.assertEqual(gates["PriorityRequest"], ("ALPHA", 0))


class RequestMetricsTest(unittest.TestCase):
    """The durations of requests and the alarms, as etcd 3.7 has them."""

    REQUESTS = "etcd_server_request_duration_seconds"
    RANGES = "etcd_server_range_duration_seconds"

    def start(self, members):
        temporary = tempfile.TemporaryDirectory(prefix="stele-requests-")
        self.addCleanup(temporary.cleanup)
        self.cluster = Cluster(SERVER, pathlib.Path(temporary.name) / "stele", members=members,
                               flags=["--bcrypt-cost=4"]).start()
        self.addCleanup(self.cluster.stop)
        self.address = self.cluster.clients[0]
        self.client = WireClient(self.address)
        self.addCleanup(self.client.close)

    def counts(self):
        """By type and outcome; "store" stands for the histogram of ranges."""
        page = scrape(self.address)
        return collections.Counter({
            f"{labels.get('type', 'store')} {labels['success']}": value
            for family in (self.REQUESTS, self.RANGES)
            for name, labels, value in page.families[family].samples if name.endswith("_count")})

    def expect(self, action, *counted):
        before = self.counts()
        failure_of(action)
        self.assertEqual(self.counts() - before, collections.Counter(counted))

    def test_reads(self):
        self.start(1)
        client, read = self.client, ("Range true", "store true")
        client.put(b"k")
        client.put(b"large", b"x" * 100_000)
        for _ in range(3):  # at last from memory
            self.expect(lambda: client.range(b"k"), *read)
        self.expect(lambda: client.range(b"k", range_end=b"l", serializable=True), *read)
        self.expect(lambda: client.range(b"k", range_end=b"z"), *read)
        self.expect(lambda: client.range(b"k", revision=99), "Range false", "store false")
        self.expect(lambda: client.range(b""))
        self.expect(lambda: list(client.stream("KV", "RangeStream", key=b"k")), "store true")
        self.expect(lambda: client.txn(success=[{"request_range": {"key": b"k"}}]),
                    "ReadonlyTxn true")
        self.expect(lambda: client.txn(success=[{"request_range": {"key": b"k", "revision": 99}}]),
                    "ReadonlyTxn false")
        self.expect(lambda: urllib.request.urlopen(
            f"http://{self.address}/v3/kv/range", b'{"key":"aw=="}', PATIENCE_S).close(), *read)

        page = scrape(self.address)
        for name, labels, first, count in [(self.REQUESTS, {"type", "success"}, 0.001, 14),
                                           (self.RANGES, {"success"}, 0.0001, 20)]:
            family = page.families[name]
            self.assertEqual((family.kind, family.label_names()), ("histogram", labels))
            self.assertEqual(family.bounds(), [first * 2**i for i in range(count)] + [float("inf")])
        self.assertGreater(page.value(self.RANGES + "_sum"), 0)
        self.assertGreater(page.value(self.REQUESTS + "_sum", type="Range"),
                           page.value(self.RANGES + "_sum", success="false"))

    def test_proposals_and_reads_without_permission(self):
        self.start(1)
        client, user, role = self.client, {"name": "root"}, {"role": "root"}
        for kind, service, method, fields in [
                ("Put", "KV", "Put", {"key": b"k"}),
                ("Put", "KV", "Put", {"key": b"k", "lease": 9}),  # applied, with an error
                ("DeleteRange", "KV", "DeleteRange", {"key": b"other"}),
                ("Txn", "KV", "Txn", {"success": [{"request_put": {"key": b"k"}}]}),
                ("Compaction", "KV", "Compact", {"revision": 2}),
                ("LeaseGrant", "Lease", "LeaseGrant", {"ID": 9, "TTL": 600}),
                ("LeaseRevoke", "Lease", "LeaseRevoke", {"ID": 9}),
                ("Alarm", "Maintenance", "Alarm", {"action": "DEACTIVATE", "alarm": "NOSPACE"}),
                ("AuthRoleAdd", "Auth", "RoleAdd", user),
                ("AuthRoleGrantPermission", "Auth", "RoleGrantPermission",
                 {**user, "perm": {"key": b"k"}}),
                ("AuthRoleRevokePermission", "Auth", "RoleRevokePermission", {**role, "key": b"k"}),
                ("AuthRoleDelete", "Auth", "RoleDelete", {"role": "other"}),
                ("AuthUserAdd", "Auth", "UserAdd", {**user, "password": "old"}),
                ("AuthUserChangePassword", "Auth", "UserChangePassword", {**user, "password": "p"}),
                ("AuthUserDelete", "Auth", "UserDelete", {"name": "other"}),
                ("AuthUserRevokeRole", "Auth", "UserRevokeRole", {**user, **role}),
                ("AuthUserGrantRole", "Auth", "UserGrantRole", {"user": "root", **role}),
                ("AuthUserAdd", "Auth", "UserAdd", {"name": "alice", "password": "p"}),
                ("AuthEnable", "Auth", "AuthEnable", {})]:
            with self.subTest(kind):
                self.expect(lambda: client.call(service, method, **fields), f"{kind} true")
        self.expect(lambda: client.login("root", "p"), "Authenticate true")
        client.range(b"k")
        client.login("alice", "p")
        self.expect(lambda: client.range(b"k"))  # refused before it is read
        client.login("root", "p")
        self.expect(lambda: client.call("Auth", "AuthDisable"), "AuthDisable true")
        self.assertGreater(scrape(self.address).value(self.REQUESTS + "_sum", type="Put"), 0)

    def test_alarms_of_every_member(self):
        self.start(3)

        def alarms():
            family = scrape(self.cluster.clients[1]).families.get("etcd_debugging_server_alarms")
            return family and {(labels["server_id"], labels["alarm_type"]): value
                               for _, labels, value in family.samples}

        def change(action, member, kind):
            self.client.call("Maintenance", "Alarm", action=action, memberID=member, alarm=kind)

        self.assertEqual(alarms(), {})
        for member, kind in [(0xab, "NOSPACE"), (0xab, "NOSPACE"), (0xcd, "CORRUPT")]:
            change("ACTIVATE", member, kind)
        eventually(lambda: alarms() == {("ab", "NOSPACE"): 1, ("cd", "CORRUPT"): 1})
        page = scrape(self.cluster.clients[1])
        self.assertEqual([page.value("stele_alarms", alarm=kind)
                          for kind in ("NOSPACE", "CORRUPT")], [1, 1])
        change("DEACTIVATE", 0xcd, "CORRUPT")
        eventually(lambda: alarms() == {("ab", "NOSPACE"): 1})


class SnapshotMetricsTest(unittest.TestCase):
    def test_a_snapshot_between_members_is_counted_at_both_ends(self):
        temporary = tempfile.TemporaryDirectory(prefix="stele-snapshots-")
        self.addCleanup(temporary.cleanup)
        cluster = Cluster(SERVER, pathlib.Path(temporary.name) / "stele",
                          flags=["--snapshot-count=20", "--snapshot-catchup-entries=5"]).start()
        self.addCleanup(cluster.stop)
        cluster[2].end()
        client = WireClient(cluster.clients[0])
        self.addCleanup(client.close)
        for _ in range(300):  # the store is flushed after five times --snapshot-count
            client.put(b"k")
        cluster[2].start()

        def counted(verb, members):
            pages = [scrape(cluster.clients[i]) for i in members]
            return tuple(sum(page.value(f"etcd_network_snapshot_{verb}_{what}") for page in pages)
                         for what in ("inflights_total", "success", "total_duration_seconds_count"))

        eventually(lambda: counted("send", [0, 1]) == (0, 1, 1))
        self.assertEqual(counted("receive", [2]), (0, 1, 1))


class PromotionMetricsTest(MembersTest):
    def test_the_leader_counts_promotions(self):
        (leader,) = self.bootstrap(1, binary=SERVER)
        (learner,) = self.prepare(1, binary=SERVER)
        added = leader.call("cluster/member/add", peerURLs=[learner.peer_url], isLearner=True)
        self.assertIsNone(leader.try_call("cluster/member/promote", ID=added["member"]["ID"]))
        reason = "etcdserver: can only promote a learner member which is in sync with leader"
        self.assertEqual(
            scrape(leader.address).value("etcd_server_learner_promote_failures", Reason=reason), 1)
        self.assertEqual(leader.metric("etcd_server_learner_promote_successes"), 0)
        learner.initial_cluster += f",{leader.initial_cluster}"
        learner.state = "existing"
        learner.start()
        leader.call("cluster/member/promote", ID=added["member"]["ID"])
        self.assertEqual(leader.metric("etcd_server_learner_promote_successes"), 1)


class HealthTest(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="stele-health-")
        self.addCleanup(temporary.cleanup)
        self.cluster = Cluster(SERVER, pathlib.Path(temporary.name) / "stele").start()
        self.addCleanup(self.cluster.stop)
        self.url = f"http://{self.cluster.clients[0]}"

    def alarm(self, kind, action):
        client = WireClient(self.cluster.clients[0])
        self.addCleanup(client.close)
        client.call("Maintenance", "Alarm", action=action, memberID=1, alarm=kind)

    def eventually(self, path, expected):
        eventually(lambda: get(self.url + path) == expected, lambda: get(self.url + path))

    def test_checks_by_name(self):
        ready = ["data_corruption", "serializable_read", "linearizable_read", "non_learner"]
        lines = "".join(f"[+]{name} ok\n" for name in ready)
        for path, body in [("/livez", "ok\n"), ("/readyz", "ok\n"),
                           ("/livez?verbose", "[+]serializable_read ok\nok\n"),
                           ("/readyz?verbose", lines + "ok\n"),
                           ("/readyz?verbose&exclude=linearizable_read",
                            lines.replace("[+]linearizable_read ok\n", "") + "ok\n"),
                           ("/readyz?verbose&allowlist=non_learner", "[+]non_learner ok\nok\n"),
                           ("/livez/serializable_read", "ok\n"),
                           *((f"/readyz/{name}", "ok\n") for name in ready)]:
            with self.subTest(path):
                self.assertEqual(get(self.url + path), (200, body))
        self.assertEqual(get(self.url + "/readyz?exclude=non_learner&allowlist=non_learner")[0], 503)
        self.assertEqual(get(self.url + "/readyz/nonsense")[0], 404)
        self.assertEqual(get(self.url + "/livez/non_learner")[0], 404)

    def test_an_alarm_of_corruption_is_no_readiness(self):
        self.alarm("CORRUPT", "ACTIVATE")
        failed = "[-]data_corruption failed: alarm activated: CORRUPT\n"
        self.eventually("/readyz/data_corruption", (503, failed + "\n"))
        status, body = get(self.url + "/readyz")
        self.assertEqual(status, 503)
        self.assertIn(failed + "[+]serializable_read ok\n", body)
        page = scrape(self.cluster.clients[0])
        asked = {"type": "readyz", "name": "data_corruption"}
        self.assertEqual(page.value("etcd_server_healthcheck", **asked), 0)
        self.assertGreaterEqual(page.value("etcd_server_healthchecks_total", status="error", **asked), 2)
        self.assertEqual(get(self.url + "/readyz?exclude=data_corruption")[0], 200)
        self.assertEqual(get(self.url + "/livez"), (200, "ok\n"))
        self.assertEqual(get(self.url + "/health")[0], 503)

    def test_an_alarm_of_space_is_no_matter_of_readiness(self):
        self.alarm("NOSPACE", "ACTIVATE")
        self.eventually("/health", (503, '{"health":"false","reason":"ALARM NOSPACE"}'))
        self.assertEqual(get(self.url + "/health?exclude=NOSPACE")[0], 200)
        self.assertEqual(get(self.url + "/readyz"), (200, "ok\n"))

    def test_without_a_quorum_a_member_lives_and_is_not_ready(self):
        # The leader: followers would soon know of none, and say so.
        states = [WireClient(address).call("Maintenance", "Status") for address in self.cluster.clients]
        leader = next(i for i, state in enumerate(states) if state.leader == state.header.member_id)
        for member in range(len(self.cluster)):
            if member != leader:
                self.cluster[member].end()
        url = f"http://{self.cluster.clients[leader]}"
        self.assertEqual(get(url + "/livez"), (200, "ok\n"))
        status, body = get(url + "/readyz")
        self.assertEqual(status, 503)
        self.assertIn("[-]linearizable_read failed: range error: etcdserver: request timed out",
                      body)
        self.assertEqual(get(url + "/health?serializable=true")[0], 200)
        page = scrape(self.cluster.clients[leader])
        self.assertGreater(page.value("etcd_server_read_indexes_failed_total"), 0)
        self.assertGreater(page.value("etcd_server_health_failures"), 0)
        self.assertGreater(page.value("etcd_server_health_success"), 0)
        self.assertEqual(page.value("etcd_network_active_peers"), 0)
        self.assertGreater(page.value("etcd_network_disconnected_peers_total"), 0)


class BasicTest(unittest.TestCase):
    def test_times_of_calls_are_extensive(self):
        with tempfile.TemporaryDirectory(prefix="stele-metrics-") as temporary:
            cluster = Cluster(SERVER, pathlib.Path(temporary) / "stele", members=1).start()
            self.addCleanup(cluster.stop)
            subprocess.run(["etcdctl", "put", "k", "v"], check=True, capture_output=True,
                           env=etcdctl_environment(cluster.clients), timeout=PATIENCE_S)
            page = scrape(cluster.clients[0])
            cluster.stop()
        self.assertNotIn("grpc_server_handling_seconds", page.families)
        self.assertEqual(page.value("grpc_server_handled_total", grpc_method="Put"), 1)


if __name__ == "__main__":
    SERVER = sys.argv[sys.argv.index("--server") + 1]
    unittest.main(argv=sys.argv[:1])
