"""kube-apiserver and Patroni move from three etcd members with a million keys to a follower, which
is promoted and hands back, and then they move back. No request may fail, no watch may have a gap,
and PostgreSQL must not fail over. In a benchmark, each pause must be under a second.

usage: follow_clients_test.py --etcd ETCD --server STELED

Ends with 77 without root, Patroni, PostgreSQL or kube-apiserver.
"""

import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import ssl
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "moving"))

from api_server import TOKEN, ApiServer  # noqa: E402
from etcdctl_cluster import IS_BENCHMARK  # noqa: E402
from follow_case import FollowTest, urls  # noqa: E402
from moving_case import main  # noqa: E402
from patroni_test import TTL_S, Node  # noqa: E402
from secure_members import Repeater  # noqa: E402

MAPS = "/api/v1/namespaces/default/configmaps"
DEFAULT_TIMES = ["--heartbeat-interval=100", "--election-timeout=1000"]
RESTARTING = ["sh", "-c", 'while true; do "$@"; done', "sh"]


def children_of(pid):
    return [int(each) for each in
            pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def patroni_of(node):
    """The shell's other child is PostgreSQL."""
    (shell,) = children_of(node.process.pid)
    for pid in children_of(shell):
        with contextlib.suppress(OSError):
            if pathlib.Path(f"/proc/{pid}/cmdline").read_text().endswith(f"{node.file}\0"):
                return pid
    return None


class FollowClientsTest(FollowTest):
    def start_api_server(self, members):
        """A rolling restart: requests go to the new server once it is ready."""
        old = getattr(self, "api", None)
        new = ApiServer(self.root / f"api-{next(self.names)}", None, servers=urls(members))
        self.addCleanup(new.end)
        new.await_ready()
        with self.api_lock:
            self.api = new
        if old:
            old.end()

    def move_patroni(self, nodes, members):
        """Patroni reads its endpoints only at its start. While paused, it leaves PostgreSQL up."""
        self.run_program("patronictl", "-c", nodes[0].file, "pause", "--wait")
        for node in nodes:
            settings = json.loads(node.file.read_text())
            settings["etcd3"]["hosts"] = [each.address for each in members]
            node.file.write_text(json.dumps(settings))
            old = patroni_of(node)
            os.kill(old, signal.SIGTERM)
            self.wait_until("saw Patroni restart", lambda: patroni_of(node) not in (old, None)
                            and node.about().get("dcs_last_seen"))
        self.run_program("patronictl", "-c", nodes[0].file, "resume", "--wait")

    def create_map(self, number):
        with self.api_lock:
            began = time.monotonic()
            code = self.api.call("POST", MAPS, {"metadata": {"name": f"n{number}"}})[0]
            return code, time.monotonic() - began

    def watch_maps(self):
        """Returns the list to which the names of new objects are added."""
        version = self.api.call("GET", MAPS)[1]["metadata"]["resourceVersion"]
        connection = http.client.HTTPSConnection("127.0.0.1", self.api.port,
                                                 context=ssl._create_unverified_context())
        connection.request("GET", f"{MAPS}?watch=1&resourceVersion={version}",
                           headers={"Authorization": f"Bearer {TOKEN}"})
        response, names = connection.getresponse(), []
        self.addCleanup(connection.sock.close)

        def read():
            try:
                names.extend(json.loads(line)["object"]["metadata"]["name"] for line in response)
            except (OSError, http.client.HTTPException):
                pass  # the server has been replaced
        threading.Thread(target=read, daemon=True).start()
        return names

    def switch(self, members, *words):
        began = time.monotonic()
        outcome = json.loads(self.run_program(
            *self.command(members, "follow", *words, "-w", "json")).stdout)
        print(f"{words[0]} took {time.monotonic() - began:.0f} s, and held requests for "
              f"{outcome['pause_ms']} ms", flush=True)
        if IS_BENCHMARK:
            self.assertLess(outcome["pause_ms"], 1000)

    def test_nothing_fails_and_nothing_fails_over(self):
        self.root.chmod(0o755)
        self.api_lock = threading.Lock()
        source = self.etcd_cluster(3, ["--max-txn-ops=1000", *DEFAULT_TIMES])
        etcd = source[0]
        self.wait_until = etcd.wait_until
        for batch in range(1000):
            etcd.call("KV", "Txn", success=[{"request_put": {
                "key": hashlib.sha1(b"%d/%d" % (batch, number)).hexdigest()[:24].encode(),
                "value": os.urandom(256)}} for number in range(1000)])
        self.start_api_server(source)
        addresses = [each.address for each in source]
        nodes = [Node(self.root, name, addresses) for name in ("one", "two")]
        for node, state in zip(nodes, ["role", "state"]):
            node.command = [*RESTARTING, *node.command]
            node.start()
            self.addCleanup(node.kill)
            self.wait_until("had PostgreSQL", lambda: node.about().get(state) in (
                "master", "primary", "running"))
        one = nodes[0]
        self.assertEqual(one.query("CREATE TABLE t (n int)"), "")
        (leader_key,) = etcd.call("KV", "Range", key=b"/service/pair/leader").kvs

        with Repeater(lambda number: one.query(f"INSERT INTO t VALUES ({number})"), 0.2) as rows, \
                Repeater(self.create_map, 0.05) as maps:
            began = time.monotonic()
            # The comparison pauses between pages for up to half of its interval.
            members = self.follow(source, 3, [*DEFAULT_TIMES, "--follow-check-interval=10m",
                                              f"--stele-cache-bytes={64 << 20}"], seconds=300 + 300)
            print(f"copied and compared in {time.monotonic() - began:.0f} s; peak MB "
                  f"{[each.peak_kib() // 1000 for each in members]}", flush=True)
            self.start_api_server(members)
            self.move_patroni(nodes, members)
            self.await_status(members, "was alone", lambda now: not now["source_clients"])
            watched, first = self.watch_maps(), len(maps.results) + 1
            self.switch(members, "promote", "--keep-source")
            time.sleep(TTL_S + 2)  # a lease that is not renewed would expire
            self.switch(members, "back")
            time.sleep(TTL_S + 2)
            last = len(maps.results)
            self.wait_until("delivered the events", lambda: f"n{last}" in watched)
            self.start_api_server(source)
            self.move_patroni(nodes, source)
            time.sleep(5)

        codes, seconds = zip(*maps.results)
        print(f"{len(rows.results)} rows, {len(codes)} ConfigMaps; the slowest from the promotion "
              f"to the return took {max(seconds[first:last]):.3f} s, and of all "
              f"{max(seconds):.3f} s")
        self.assertEqual(set(codes), {201})
        if IS_BENCHMARK:
            self.assertLess(max(seconds[first:last]), 1)
        self.assertEqual(watched[watched.index(f"n{first}"):][:last - first],
                         [f"n{number}" for number in range(first, last)])
        self.assertEqual(set(rows.results), {""})
        self.assertEqual(etcd.call("KV", "Range", key=leader_key.key).kvs[0].create_revision,
                         leader_key.create_revision)
        self.assertEqual(one.about()["timeline"], 1)
        self.assertEqual(len(self.api.call("GET", MAPS)[1]["items"]), len(codes))


if __name__ == "__main__":
    if shutil.which("kube-apiserver") is None:
        print("skipped: needs kube-apiserver from ./dev test --long")
        sys.exit(77)
    main()
