"""Agents and commands that keep running follow the members of a cluster made with --init.

usage: following_test.py --server STELED [TEST...]
"""

import json
import os
import sys
import time
import unittest

from secure_clients import SecureClientsTest, tls_flags
from secure_members import free_address
from shards import ShardLoader


class FollowingTest(SecureClientsTest):
    def allow_time_to_ask(self):
        """Commands do not show what they know. They ask every two seconds."""
        until = time.monotonic() + 7
        self.first.wait_until("was asked", lambda: time.monotonic() > until)

    def await_text(self, log, text):
        self.first.wait_until(f"had '{text}' in {log.name}", lambda: text in log.read_text())

    def test_clients_outlive_every_member_that_they_were_given(self):
        old = self.init()
        alice = self.issue("alice", "alice")
        endpoints = f"--endpoints=https://{old.address}"
        agent, agent_log = self.start_agent(endpoints)
        lease = self.stele("lease", "grant", "15").split()[1]
        self.stele("put", "k", "before")
        commands = {words[0]: self.background("stele", *words, *tls_flags(alice), endpoints,
                                              name=words[0])
                    for words in (["watch", "k", "--rev=1"], ["lock", "mutex", "--ttl=15"],
                                  ["lease", "keep-alive", lease], ["top", "--count=1000"],
                                  ["cert", "renew", alice, "--watch"])}
        self.await_text(commands["watch"][1], "before")
        self.await_text(commands["lock"][1], "mutex/")
        old.wait_until("had the agent", self.host_record)
        self.first = self.joiner().start().ready()
        for files in alice, self.root / "agent/pki":
            self.await_text(files / "endpoints", self.first.address)
        self.allow_time_to_ask()
        self.stele("member", "remove", f"{self.listed()[old.name]['ID']:x}")
        old.wait_for_exit()
        renewals = commands["lease"][1].read_text().count("keepalived")
        self.first.wait_until(
            "took a write", lambda: self.run_client("stele", "put", "k", "after").returncode == 0)
        self.await_text(commands["watch"][1], "after")
        self.stele("fleet", "run", "one", "--image=app", "--detach")
        self.await_text(agent_log, "started one-")
        agent.kill()
        agent.wait()
        self.start_agent(endpoints, f"--join={old.address}")
        self.stele("fleet", "run", "two", "--image=app", "--detach")
        self.await_text(agent_log, "started two-")
        self.make_certificates_due()
        self.await_text(commands["cert"][1], "Renewed")
        self.first.wait_until("renewed the lease", lambda: renewals <
                              commands["lease"][1].read_text().count("keepalived"))
        # The removed member had the keys of the CAs, and the rotation has not finished.
        updates = commands["top"][1].read_text().count("degraded")
        self.first.wait_until("was surveyed",
                              lambda: commands["top"][1].read_text().count("degraded") > updates)
        commands["lock"][0].terminate()
        self.assertEqual(commands["lock"][0].wait(), 0)
        self.assertNotIn("kvs", json.loads(self.stele("get", "--prefix", "mutex", "-w", "json")))

    def test_the_given_endpoint_stays_when_the_advertised_one_is_unreachable(self):
        tunnel = f"https://{free_address()}"
        member = self.init(f"--listen-client-urls={tunnel}",
                           f"--advertise-client-urls=https://{free_address()}")
        _, log = self.background("stele", "watch", "k", "--rev=1", *tls_flags(member.root_files),
                                 f"--endpoints={tunnel}", "--dial-timeout=30s")
        self.allow_time_to_ask()
        member.stop()
        member.start().ready()
        self.stele("put", "k", "after", f"--endpoints={tunnel}")
        self.await_text(log, "after")


if __name__ == "__main__":
    SecureClientsTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2, testLoader=ShardLoader())
