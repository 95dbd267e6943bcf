"""stele service serve. usage: --server STELED"""

import json
import os
import shutil
import subprocess
import urllib.error
import urllib.request

from etcdctl_cluster import dying_with_parent, free_ports
from service_case import PATIENCE_S, RECORDS, SERVER, ServiceCase, ask_dns, main

WEB = "web.fleet.internal"
SERVFAIL, NXDOMAIN, REFUSED, FORMERR = 2, 3, 5, 1


class ServeTest(ServiceCase):
    def setUp(self):
        super().setUp()
        self.dns, self.http = free_ports(2)
        self.words = ["service", "serve", f"--dns-listen=127.0.0.1:{self.dns}",
                      f"--http-listen=127.0.0.1:{self.http}"]

    def serve(self):
        self.follow(*self.words)
        self.wait_for("serving Prometheus")

    def get(self, path):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.http}{path}",
                                        timeout=PATIENCE_S) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.read().decode()

    def expect_dns(self, name, *addresses, code=0):
        self.eventually(lambda: ask_dns(self.dns, name) == (code, list(addresses)))

    def expect_metric(self, line):
        self.eventually(lambda: line in self.get("/metrics")[1].splitlines())

    def test_dns_targets_and_metrics_follow_the_instances(self):
        self.serve()
        self.register("192.0.2.1:80", "--tag=canary", '--meta=version=1 "b"')
        self.register("192.0.2.2:80")
        self.expect_dns(WEB, "192.0.2.1", "192.0.2.2")
        self.expect_dns("canary." + WEB, "192.0.2.1")
        (group,) = json.loads(self.get("/v1/targets?service=web&tag=canary")[1])
        self.assertEqual(group["labels"]["__meta_stele_meta_version"], '1 "b"')
        self.expect_metric('stele_service_down{service="web"} 0')
        self.stele("service", "drain", "web", "192.0.2.1:80")
        self.expect_dns(WEB, "192.0.2.2")
        self.expect_dns("canary." + WEB, code=NXDOMAIN)
        self.stele("service", "drain", "web", "192.0.2.2:80", "--allow-outage")
        self.expect_metric('stele_service_instances{service="web",state="drained"} 2')
        self.expect_metric('stele_service_down{service="web"} 1')

    def test_it_answers_while_the_store_is_down_but_not_before_it_has_read_it(self):
        self.put(RECORDS + "web/a", '{"host":"192.0.2.1","port":80}')
        self.cluster[0].end()
        self.serve()
        self.expect_dns(WEB, code=SERVFAIL)
        self.assertEqual([self.get(path)[0] for path in ("/health", "/v1/targets")], [503, 503])
        self.start_store()
        self.expect_dns(WEB, "192.0.2.1")
        self.cluster[0].end()
        self.expect_metric("stele_service_store_up 0")
        self.wait_for("answering with the last known instances")
        self.assertEqual(ask_dns(self.dns, WEB), (0, ["192.0.2.1"]))
        self.assertIn("192.0.2.1:80", self.get("/v1/targets")[1])
        self.start_store()
        self.put(RECORDS + "web/a", '{"host":"192.0.2.2"}')
        self.expect_dns(WEB, "192.0.2.2")

    def test_bad_records_and_queries_harm_nothing(self):
        self.put(RECORDS + "web/a", '{"host":"192.0.2.1","port":80,"tags":7}')
        self.put(RECORDS + 'b"a\nd/a', "{")
        self.serve()
        self.eventually(lambda: ask_dns(self.dns, WEB, prefix=b"\xc0\x0c")[0] == FORMERR)
        self.expect_dns("example.org", code=REFUSED)
        self.eventually(lambda: self.get("/health")[0] == 200)
        for query, text in ("service=a/b", "must be a DNS name"), ("tag=a.b", 'tag "a.b"'):
            code, body = self.get("/v1/targets?" + query)
            self.assertEqual((code, text in body), (400, True), body)
        self.expect_metric("stele_service_malformed_keys 2")
        self.expect_dns(WEB, "192.0.2.1")
        self.wait_for(r'b"a\x0ad/a" is skipped')

    def test_a_wrong_or_used_address_names_its_flag(self):
        self.assertIn("--dns-listen", self.stele("service", "serve", "--dns-listen=x", code=128))
        self.serve()
        self.assertIn("--dns-listen", self.stele(*self.words, code=1))
        self.assertIn("--http-listen", self.stele(*self.words[:2], self.words[3],
                                                  "--dns-listen=off", code=1))
        self.assertIn("--dns-trust", self.stele(*self.words, "--dns-trust=10.0.0.0", code=128))

    def test_an_ordinary_user_can_run_it(self):
        self.put(RECORDS + "web/a", '{"host":"192.0.2.1"}')
        # The user may not be allowed into the directory of the program.
        program = os.open(SERVER.parent / "stele", os.O_RDONLY)
        self.addCleanup(os.close, program)
        drop = [shutil.which("setpriv"), "--reuid=65534", "--regid=65534", "--clear-groups",
                "--pdeathsig=KILL"] if os.geteuid() == 0 else []
        process = self.enterContext(subprocess.Popen(
            dying_with_parent([*drop, f"/proc/self/fd/{program}", *self.words]),
            env=self.environment, pass_fds=[program], stderr=subprocess.DEVNULL))
        self.addCleanup(process.kill)
        self.expect_dns(WEB, "192.0.2.1")
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 0)


if __name__ == "__main__":
    main()
