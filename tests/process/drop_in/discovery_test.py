"""--discovery-srv against a name server of the test's own, in namespaces of the test's own."""

import json
import time

from drop_in_case import TIMEOUT_S, DropInTest, main
from metrics_page import scrape
from name_server import RECORDS, use_own_name_server
from tls_certificates import Authority

PEERS = "_etcd-server._tcp.stele.test"


class DiscoveryTest(DropInTest):
    def setUp(self):
        super().setUp()
        RECORDS.clear()

    def test_members_bootstrap_one_cluster(self):
        members = [self.daemon(name) for name in "abc"]
        members[0].start(discovery_srv="stele.test").wait_for_log("there are no SRV records")
        RECORDS[PEERS] = [member.peer_port for member in members]
        members[1].start(discovery_srv="stele.test").wait_for_log()
        self.expect_put(members[0].wait_for_log().url)
        members[2].start(discovery_srv="stele.test").wait_for_log()
        listed = json.loads(self.cli("--endpoints", members[2].url, "member", "list", "-wjson"))
        self.assertEqual(sorted(each["name"] for each in listed["members"]), ["a", "b", "c"])
        # Each has given the others provisional names, which must not count as a corruption.
        deadline = time.monotonic() + TIMEOUT_S
        while any(scrape(each.address).value("stele_state_checks_agreed_total") == 0
                  for each in members):
            self.assertLess(time.monotonic(), deadline)
            self.expect_put(members[0].url)
        RECORDS[PEERS] = None  # a member with data does not need DNS
        members[2].stop()
        members[2].start(discovery_srv="stele.test").wait_for_log()

    def test_a_member_joins(self):
        first, second = self.daemon("a"), self.daemon("b")
        flags = {"discovery_srv": "stele.test", "discovery_srv_name": "blue"}
        ports = RECORDS["_etcd-server-blue._tcp.stele.test"] = [first.peer_port]
        first.start(**flags).wait_for_log()
        self.cli("--endpoints", first.url, "member", "add", "b",
                 f"--peer-urls=http://localhost:{second.peer_port}")
        second.start(initial_cluster_state="existing", **flags)
        second.wait_for_log("cannot find this member")
        ports.append(second.peer_port)
        self.expect_put(second.wait_for_log().url)

    def test_half_an_answer_bootstraps_nothing(self):
        member = self.daemon()
        RECORDS.update({PEERS: [member.peer_port], "_etcd-server-ssl._tcp.stele.test": None})
        member.start(discovery_srv="stele.test").wait_for_log("gave no answer; retrying")
        member.stop()
        self.assertFalse((self.root / "m.stele").exists())

    def test_the_command_line_finds_endpoints(self):
        words = ["--discovery-srv=stele.test", "--dial-timeout=400ms", "put", "k", "v"]
        self.assertIn("there are no SRV records", self.cli_error(*words))
        RECORDS["_etcd-client._tcp.stele.test"] = [self.serving().port]
        self.assertEqual(self.cli(*words), "OK\n")
        self.assertIn("ignoring discovered insecure endpoint",
                      self.cli_error(*words, "--insecure-discovery=false"))

    def test_secure_discovery_verifies_the_domain(self):
        authority = Authority(self.root, "ca")
        words = ["--discovery-srv=stele.test", "--insecure-discovery=false", "--dial-timeout=1s",
                 "--cacert", authority.certificate, "put", "k", "v"]
        for name, code in (("localhost", 1), ("stele.test", 0)):
            pair = authority.issue(name, name, f"DNS:{name}")
            member = self.daemon(name)
            member.url = f"https://{member.address}"
            member.start(cert_file=pair.certificate, key_file=pair.key).wait_for_log()
            RECORDS["_etcd-client-ssl._tcp.stele.test"] = [member.port]
            self.assertEqual(self.run_cli(*words).returncode, code)


if __name__ == "__main__":
    use_own_name_server()
    main()
