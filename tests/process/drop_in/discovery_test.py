"""--discovery-srv against a name server of the test's own, in namespaces of the test's own."""

import json
import os
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time

from drop_in_case import TIMEOUT_S, DropInTest, main
from metrics_page import scrape
from tls_certificates import Authority

PEERS = "_etcd-server._tcp.stele.test"
UNSHARE = ["unshare", "--map-root-user", "--mount", "--net"]
IN_NAMESPACES = "DISCOVERY_TEST_IN_NAMESPACES"
RECORDS = {}  # the ports on localhost that each SRV name lists; None makes the lookup fail


def dns_response(query):
    labels, end = [], 12
    while query[end]:
        labels.append(query[end + 1:end + 1 + query[end]].decode())
        end += 1 + query[end]
    ports = RECORDS.get(".".join(labels), [])
    server_failure, no_such_name = 2, 3
    code = server_failure if ports is None else 0 if ports else no_such_name
    response = query[:2] + struct.pack(">5H", 0x8580 | code, 1, len(ports or []), 0, 0)
    response += query[12:end + 5]
    for port in ports or []:
        data = struct.pack(">3H", 0, 0, port) + b"\x09localhost\0"
        response += struct.pack(">3HIH", 0xC00C, 33, 1, 0, len(data)) + data
    return response


def serve_dns(server):
    while True:
        query, client = server.recvfrom(512)
        server.sendto(dns_response(query), client)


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


def use_own_name_server():
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.NamedTemporaryFile("w") as settings:
        settings.write("nameserver 127.0.0.1\noptions timeout:1 attempts:1\n")
        settings.flush()
        subprocess.run(["mount", "--bind", settings.name, "/etc/resolv.conf"], check=True)
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 53))
    threading.Thread(target=serve_dns, args=(server,), daemon=True).start()


if __name__ == "__main__":
    if IN_NAMESPACES not in os.environ:
        if subprocess.run([*UNSHARE, "ip", "link", "set", "lo", "up"], check=False).returncode != 0:
            print("skipped: needs ip, and user, mount and network namespaces")
            sys.exit(77)
        os.environ[IN_NAMESPACES] = "1"
        os.execvp(UNSHARE[0], [*UNSHARE, sys.executable, "-B", *sys.argv])
    use_own_name_server()
    main()
