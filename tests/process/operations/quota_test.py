"""stele quota, and turns among users.

usage: quota_test.py --server STELED [TEST...]
"""

import json
import pathlib
import shutil
import statistics
import subprocess
import sys
import time
import unittest
import urllib.request

from api_server import ApiServer
from etcdctl_cluster import IS_BENCHMARK, PATIENCE_S, dying_with_parent, free_ports
from gateway_client import GatewayClient, b64
from machine_pauses import MachinePauses
from members import MembersTest
from metrics_page import scrape
from tls_certificates import Authority


class QuotaCase(MembersTest):
    server = sys.argv[2]

    def ask(self, member, *words, fails=False):
        done = self.stele(f"--endpoints={member.address}", *words)
        self.assertEqual(done.returncode != 0, fails, f"{words}: {done.stdout}{done.stderr}")
        return done.stdout + done.stderr

    def quotas(self, member, *words):
        return [json.loads(line) for line in
                self.ask(member, "quota", "list", "-w", "json", *words).splitlines()]

    def add_users(self, member, *names):
        for name in ("root", *names):
            member.call("auth/user/add", name=name, password="p")
            member.call("auth/user/grant", user=name, role="root")
        member.call("auth/enable")


class CommandsTest(QuotaCase):
    def test_a_prefix_is_limited_on_all_members_and_after_a_restore(self):
        members = self.bootstrap(3)
        members[0].fill("/a", 3)
        self.assertIn("3 of 4 keys",
                      self.ask(members[0], "quota", "set", "--prefix=/a/", "--keys=4"))
        self.ask(members[0], "quota", "set", "--prefix=/a/", "--bytes", "1 KiB")
        members[1].call("lease/grant", ID=1, TTL=600)
        self.ask(members[1], "put", "/a/leased", "v", "--lease=1")
        self.assertIn('quota exceeded: prefix "/a/" is limited to 4 keys',
                      self.ask(members[2], "put", "/a/more", "v", fails=True))
        self.assertIn("1024 bytes", self.ask(members[1], "put", "/a/0", "v" * 2000, fails=True))
        self.assertEqual(self.ask(members[0], "alarm", "list"), "")
        (quota,) = self.quotas(members[0])
        self.assertEqual((quota["keys"], quota["bytes"], quota["refusals"]), (4, 37, 2))
        self.assertIn("4 of 4 keys", self.ask(members[0], "top", "--interval=200ms"))
        self.assertEqual(scrape(members[2].address).value(
            "stele_quota_exceeded_total", quota="/a/", outcome="refused"), 1)
        self.ask(members[0], "lease", "revoke", "1")
        self.ask(members[2], "put", "/a/more", "v")

        members[0].count("/a")
        members[0].stop()
        restored = self.recover(members[0].data_dir)
        restored.count("/a")
        self.ask(restored, "put", "/a/fifth", "v", fails=True)
        self.ask(restored, "quota", "delete", "--prefix=/a/")
        self.ask(restored, "put", "/a/fifth", "v")

    def test_every_limit_counts_its_warnings_once(self):
        members = self.bootstrap(3, ["--bcrypt-cost=4"])
        self.add_users(members[0], "ci")
        for words in ("quota set --warn-only --prefix=a --keys=1",
                      "quota set --warn-only --prefix=b --bytes=4",
                      "quota set --warn-only --for-user=ci --leases=1",
                      "put a1 v", "put a2 v", "put b1 v", "put b2 v", *2 * ["lease grant 600"]):
            self.ask(members[0], "--user=ci:p", *words.split())
        self.assertEqual([(quota["warnings"], quota["refusals"])
                          for quota in self.quotas(members[0], "--user=ci:p")], 3 * [(1, 0)])

    def test_status_names_a_quota_that_refuses(self):
        (member,) = self.bootstrap(1)
        self.assertIn("history", self.ask(member, "quota", "set", "--prefix=/a/", "--bytes=1"))
        self.assertNotIn("refused", self.ask(member, "status"))
        self.ask(member, "put", "/a/key", "v", fails=True)
        self.assertIn('the quota of prefix "/a/" has refused', self.ask(member, "status"))
        self.ask(member, "quota", "set", "--prefix=/a/", "--bytes=100")
        self.assertNotIn("refused", self.ask(member, "status"))

    def test_names_can_be_kept_to_the_metrics_listener(self):
        listener = f"127.0.0.1:{free_ports(1)[0]}"
        (member,) = self.bootstrap(
            1, ["--stele-metrics-hide-names", f"--listen-metrics-urls=http://{listener}"])
        self.ask(member, "quota", "set", "--prefix=/tenant/", "--keys=1")
        for url in f"http://{listener}", f"http://{member.address}", member.peer_url:
            with urllib.request.urlopen(f"{url}/metrics", timeout=PATIENCE_S) as page:
                self.assertEqual(b"/tenant/" in page.read(), url.endswith(listener), url)

    def test_mistakes_are_named(self):
        (member,) = self.bootstrap(1)
        for words, text in [("set --keys=1", "--prefix PREFIX or --for-user"),
                            ("set --prefix=a --bytes=1,5GB", "such as 1GiB"),
                            ("set --prefix=a --keys=-1", "--keys: expected"),
                            ("set --prefix=a --watches=1", "needs --for-user"),
                            ("delete --prefix=a", "no quota")]:
            self.assertIn(text, self.ask(member, "quota", *words.split(), fails=True))
        self.ask(member, "user", "add", "ci", "--no-password")
        self.assertIn("authentication is off",
                      self.ask(member, "quota", "set", "--for-user=ci", "--writes=60/min"))
        self.assertEqual(self.quotas(member)[0]["limits"]["writes"], 1)

    def test_rates_watches_and_leases_of_a_user(self):
        (member,) = self.bootstrap(1, ["--bcrypt-cost=4"])
        self.add_users(member, "ci")
        root = "--user=root:p"
        self.ask(member, root, "quota", "set", "--for-user=ci", "--watches=1", "--leases=1")
        ci = GatewayClient(member.address)
        login = member.call("auth/authenticate", name="ci", password="p")
        ci.fields["Authorization"] = login["token"]
        self.assertEqual(ci.post("/v3/lease/grant", {"TTL": 60, "ID": 5}).status, 200)
        self.assertIn("1 leases", ci.post("/v3/lease/grant", {"TTL": 60}).text)
        watch = {"create_request": {"key": b64("a")}}
        with ci.stream("/v3/watch", watch) as first:
            self.assertNotIn("canceled", next(first)["result"])
            with ci.stream("/v3/watch", watch) as second:
                self.assertIn("1 watches", next(second)["result"]["cancel_reason"])
        member.wait_until("ended the watch", lambda: self.quotas(member, root)[0]["watches"] == 0)

        self.ask(member, root, "quota", "set", "--for-user=ci", "--writes=20/s")
        began = time.monotonic()
        for _ in range(50):
            self.assertEqual(ci.post("/v3/kv/put", {"key": b64("a")}).status, 200)
        self.assertGreater(time.monotonic() - began, 1.3, "one client is slowed, not refused")
        self.ask(member, root, "quota", "set", "--for-user=ci", "--writes=1/h")
        self.assertEqual(ci.post("/v3/kv/put", {"key": b64("a")}).status, 200)
        self.assertIn('user \\"ci\\"', ci.post("/v3/kv/put", {"key": b64("a")}).text)
        for path, request in [("kv/deleterange", {"key": b64("a")}), ("lease/keepalive", {"ID": 5}),
                              ("kv/range", {"key": b64("a")}), ("lease/revoke", {"ID": 5})]:
            self.assertEqual(ci.post(f"/v3/{path}", request).status, 200, path)
        self.ask(member, root, "put", "a", "v")
        self.ask(member, root, "quota", "set", "--for-user=ci", "--warn-only")
        for _ in range(3):
            self.assertEqual(ci.post("/v3/kv/put", {"key": b64("a")}).status, 200)
        self.assertEqual(self.quotas(member, root)[0]["warnings"], 2)


class FloodTest(QuotaCase):
    def bench(self, user, *words):
        pair = self.pairs[user]
        process = subprocess.Popen(
            dying_with_parent(
                [pathlib.Path(self.server).with_name("stele-bench"), "put", *words, "--json",
                 f"--endpoints=https://127.0.0.1:{self.port}",
                 f"--cacert={self.authority.certificate}",
                 f"--cert={pair.certificate}", f"--key={pair.key}"]),
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.addCleanup(process.kill)
        return process

    def result(self, process):
        result = json.loads(process.communicate(timeout=PATIENCE_S)[0])
        self.assertEqual(result["errors"], 0, result["errors_by_kind"])
        return result

    def quiet_p99(self):
        """The user's p99, and that of the machine's pauses meanwhile."""
        # At 100 a second, every tenth put or none would meet a pause that recurs every 100 ms.
        quiet = self.bench("quiet", "--rate=103", "--clients=20", "--duration=5s")
        with MachinePauses() as pauses:
            result = self.result(quiet)
        return result["operations"]["put"]["p99_us"], pauses.p99_us()

    def test_a_flood_without_a_quota_hardly_slows_another_user(self):
        self.authority = Authority(self.root, "ca")
        self.pairs = {name: self.authority.issue(name, name) for name in ("m", "flood", "quiet")}
        (self.port,) = free_ports(1)
        (member,) = self.prepare(1, ["--bcrypt-cost=4"])
        member.start(f"--listen-client-urls=http://{member.address},https://127.0.0.1:{self.port}",
                     f"--cert-file={self.pairs['m'].certificate}",
                     f"--key-file={self.pairs['m'].key}",
                     f"--trusted-ca-file={self.authority.certificate}", "--client-cert-auth")
        self.add_users(member, "flood", "quiet")
        alone, beside = [], []
        for _ in range(9 if IS_BENCHMARK else 1):
            idle, _ = self.quiet_p99()
            before = member.metric("etcd_mvcc_put_total")
            flood = self.bench("flood", "--conns=100", "--clients=1000", "--duration=20s")
            member.wait_until("is flooded",
                              lambda n=before: member.metric("etcd_mvcc_put_total") > n + 5000)
            flooded, paused = self.quiet_p99()
            flood.terminate()
            rate = self.result(flood)["ok_per_s"]
            print(f"p99 {idle:.0f} us idle, {flooded:.0f} us beside {rate:.0f} puts a second; "
                  f"the machine's pauses: {paused:.0f} us")
            alone.append(idle)
            beside.append(flooded - paused)
            self.assertGreater(rate, 0)
        if IS_BENCHMARK:
            self.assertLess(statistics.median(beside), 3 * statistics.median(alone))


@unittest.skipUnless(shutil.which("kube-apiserver"), "needs Kubernetes; see ./dev test --long")
class KubernetesTest(QuotaCase):
    def test_events_fill_their_quota_while_pods_come_and_go(self):
        (member,) = self.bootstrap(1)
        api = ApiServer(self.root / "api", member)
        self.addCleanup(api.end)
        api.await_ready()
        self.ask(member, "quota", "set", "--prefix=/registry/events/", "--bytes=20KB")
        namespace = "/api/v1/namespaces/default"

        def create_event(name):
            return api.call("POST", f"{namespace}/events", {
                "metadata": {"name": name}, "message": "m" * 500,
                "involvedObject": {"kind": "Pod", "namespace": "default", "name": "web"}})

        answers = [create_event(f"e{i}") for i in range(40)]
        self.assertEqual(answers[0][0], 201)
        self.assertIn("quota exceeded", answers[-1][1]["message"])
        pod = {"metadata": {"name": "web"}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
        self.assertEqual(api.call("POST", f"{namespace}/pods", pod)[0], 201)
        self.assertEqual(api.call("DELETE", f"{namespace}/pods/web")[0], 200)
        self.assertEqual(api.call("DELETE", f"{namespace}/events/e0")[0], 200)
        self.assertEqual(create_event("e0")[0], 201)
        self.assertEqual(self.ask(member, "alarm", "list"), "")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
