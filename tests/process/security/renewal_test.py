"""Certificates that last seconds: no client notices their renewal, or a rotation of the CAs.

usage: renewal_test.py --server STELED [TEST...]
"""

import os
import pathlib
import sys
import time
import unittest

from secure_clients import SecureClientsTest
from secure_members import Repeater, SecureTest, free_address
from shards import ShardLoader

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from relay import Relay  # noqa: E402

IS_LONG = float(os.environ.get("STELE_PROCESS_SCALE", 1)) >= 1
LIFETIME_S, RENEWALS = (20, 5) if IS_LONG else (10, 1)


def copy_between_renewals(files, copy):
    """etcdctl fails if a renewal falls between its reads of the certificate and of the key.

    The key is the same before and after this reads the certificate, so the two must match.
    """
    copy.mkdir()
    key = None
    while key != (latest := (files / "client.key").read_text()):
        key = latest
        for name in "client.crt", "ca.crt", "env":
            (copy / name).write_text((files / name).read_text().replace(str(files), str(copy)))
    (copy / "client.key").write_text(key)
    return copy


class RenewalTest(SecureClientsTest):
    def test_no_request_fails(self):
        members = self.cluster(3, f"--cert-lifetime={LIFETIME_S}s")
        _, agent_log = self.start_agent()
        agent_files = self.root / "agent/pki"
        self.stele("cert", "issue", "alice", "--role=root", f"--ttl={LIFETIME_S}s")
        self.background("stele", "cert", "renew", "alice", "--watch", "--new-key")
        self.first.wait_until("had the agent", self.host_record)
        registered = self.host_record()
        for words in ["put", "/other", "1"], ["member", "invite"], ["user", "list"]:
            self.assertIn("permission denied", self.stele(*words, files=agent_files, code=1))
        clients = [(program, files) for program in ("stele", "etcdctl")
                   for files in (members[1].root_files, self.root / "alice", agent_files)]

        def request(number):
            # Each is a new connection, with a new handshake.
            program, files = clients[number % len(clients)]
            if program == "etcdctl":
                files = copy_between_renewals(files, self.root / f"files-{number}")
            return self.run_client(program, "put", "/stele/fleet/test", number, files=files)

        def renewals():
            return min(agent_log.read_text().count("renewed the certificate"),
                       *(each.log().count(f"/{name}.crt until") for each in members
                         for name in ("peer", "server", "root/client")))

        with Repeater(request) as requests:
            for count in range(1, RENEWALS + 1):
                self.first.wait_until(f"renewed {count} times", lambda: renewals() >= count)
            self.first.wait_until("served 30 requests", lambda: len(requests.results) > 30)
            old_ca = (self.first.root_files / "ca.crt").read_text()
            self.stele("cert", "rotate-ca")
            self.first.wait_until("the agent dropped the old CA",
                                  lambda: old_ca not in (agent_files / "ca.crt").read_text())
        self.assertEqual([each.stderr for each in requests.results if each.returncode], [])
        print(f"{len(requests.results)} requests, {renewals()} renewals")
        self.assertEqual(self.host_record(), registered)
        self.assertNotIn("cannot", agent_log.read_text())
        self.assertTrue(self.stele("status").startswith("healthy, can lose 1"))
        # New connections between members, and of the agent, use the new CAs.
        for member in members:
            member.stop()
            member.start().ready()
        self.stele("fleet", "run", "job", "--image=app", "--detach")
        self.first.wait_until("ran a job", lambda: "started job-" in agent_log.read_text())

    def test_a_start_after_all_certificates_have_expired(self):
        members = self.cluster(3, "--cert-lifetime=10s")
        agent, agent_log = self.start_agent()
        self.first.wait_until("had the agent", self.host_record)
        self.stele("put", "kept", "yes")
        agent.kill()
        for member in members:
            member.end()
        expired_at = time.monotonic() + 11
        self.first.wait_until("expired", lambda: time.monotonic() > expired_at)
        self.agent_token.unlink()
        self.start_agent()
        members[0].start()
        members[1].start().ready()
        members[0].ready()
        self.assertIn("yes", self.run_client("etcdctl", "get", "kept").stdout)
        self.stele("fleet", "run", "job", "--image=app", "--detach")
        self.first.wait_until("ran a job", lambda: "started job-" in agent_log.read_text())

    def test_an_agent_gets_its_certificate_over_a_link_with_a_round_trip_of_600_ms(self):
        def join_port(address):
            return int(address.split(":")[1]) + 3

        distant = free_address()
        relay = Relay(join_port(self.init().address), join_port(distant), delay_s=0.3)
        self.addCleanup(relay.close)
        _, agent_log = self.start_agent(join=distant)
        self.first.wait_until("enrolled the agent", lambda: "joined as" in agent_log.read_text())


if __name__ == "__main__":
    SecureTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
