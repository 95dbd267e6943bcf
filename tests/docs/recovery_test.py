"""The runbooks of docs/recovery.md, as printed. total_loss_test.py has the one with a bucket.

usage: recovery_test.py --server STELED [TEST...]
"""

import argparse
import pathlib
import re
import sys
import tempfile
import unittest

from packet_network import enter_own_network, ip
from service_hosts import ServiceHost
from waiting import eventually

PAGE = (pathlib.Path(__file__).resolve().parents[2] / "docs/recovery.md").read_text()
CHECKS = ("stele status", "stele endpoint health")  # a reader repeats them while members join


def printed_commands(title, labels):
    """The step, prompt and text of the commands that have no bold label or one of these."""
    text = PAGE.split(f"## Runbook: {title}\n")[1].split("\n## ")[0].replace("\\\n", "")
    step, label, labels = None, None, (None, "Every cluster", *labels)
    for line in text.splitlines():
        if found := re.match(r"(\d)\. ", line):
            step, label = int(found[1]), None
        elif found := re.match(r" +\*\*(.*?):\*\*", line):
            label = found[1]
        elif (found := re.match(r" +(all|host\d)\$ (.*)", line)) and label in labels:
            yield step, found[1], found[2]


class Runbooks:
    def setUp(self):
        root = self.enterContext(tempfile.TemporaryDirectory())
        self.hosts = []
        for number in range(1, 5):
            host = ServiceHost(number, root, self.programs)
            self.addCleanup(host.close)
            host.run(f"printf '%s\\n' {self.settings(number)} >/etc/default/stele")
            self.hosts.append(host)
        self.first = self.hosts[0]
        self.found_cluster()
        self.first.run("stele put kept yes")
        self.expect_data_on(1, 2, 3)

    def follow(self, title, *labels, steps=range(10)):
        """Returns the output of the commands that are not checks."""
        flags, output = "FLAGS", ""
        for step, prompt, command in printed_commands(title, (self.kind, *labels)):
            hosts = self.hosts[:3] if prompt == "all" else [self.hosts[int(prompt[-1]) - 1]]
            for host in hosts if step in steps else []:
                if command.startswith(CHECKS):
                    eventually(lambda: host.attempt(command)[0] == 0, lambda: host.attempt(command))
                    continue
                output += host.run(command.replace("FLAGS", flags))
                if found := re.search("other members with: (.*)", output):
                    flags = found[1]
        return output

    def enable_backup(self):
        for host in self.hosts:
            host.run("echo test | sha256sum | cut -c-64 >/etc/stele/backup.key")
        self.first.run("stele backup enable file:///mnt/backup --key-file /etc/stele/backup.key "
                       "--same-disk")

    def expect_data_on(self, *numbers):
        for number in numbers:
            read = f"STELE_ENDPOINTS=10.0.0.{number}:2379 stele get kept --print-value-only"
            eventually(lambda: self.first.attempt(read) == (0, "yes\n"),
                       lambda: self.first.attempt(read))
        eventually(lambda: self.first.run("stele member list").count("false\n") == len(numbers))

    def expect_data_after_a_reboot(self, *numbers):
        self.expect_data_on(*numbers)
        for action in "stop", "start --no-block":
            for number in numbers:
                self.hosts[number - 1].run(f"systemctl {action} stele")
        self.expect_data_on(*numbers)

    def test_a_lost_member(self):
        self.hosts[2].run("systemctl stop stele")
        self.follow("a lost member")
        self.expect_data_after_a_reboot(1, 2, 4)

    def test_a_lost_quorum(self):
        self.follow("a lost quorum")
        self.follow("a lost member", steps=(2, 4, 5))
        self.expect_data_after_a_reboot(1, 4)

    def test_a_second_lost_quorum_with_the_same_survivor(self):
        self.follow("a lost quorum")
        self.follow("a lost member", steps=(2, 4, 5))
        self.expect_data_on(1, 4)
        self.hosts[3].run("systemctl stop stele")
        self.follow("a lost quorum")
        self.expect_data_after_a_reboot(1)

    def test_the_archive_shows_that_a_survivor_is_behind(self):
        self.enable_backup()
        self.first.run("systemctl stop stele", "export STELE_ENDPOINTS=10.0.0.2:2379")
        eventually(lambda: self.first.attempt("stele put missed yes && stele backup now")[0] == 0)
        for host in self.hosts[1:3]:
            host.run("systemctl stop stele")
        self.first.run("systemctl start --no-block stele")
        last_index = r"grep -oP 'starts: term \d+, log \d+ to \K\d+' /run/stele.log"
        eventually(lambda: self.first.attempt(last_index)[0] == 0)
        said = self.follow("a lost quorum", "With a continuous backup", steps=(2,))
        self.assertGreater(int(re.search(r"Restored revision .*index:(\d+)", said)[1]),
                           int(self.first.run(last_index)))

    def test_the_backup_goes_on_after_a_lost_quorum(self):
        self.enable_backup()
        self.follow("a lost quorum", steps=(2, 3))
        self.follow("a lost member", steps=(2,))
        self.follow("a lost quorum", "With a continuous backup", steps=(5,))
        self.first.run("stele backup status")

    def test_a_snapshot(self):
        self.first.run("STELE_ENDPOINTS=10.0.0.1:2379 stele snapshot save backup.snapshot",
                       "stele del kept")
        self.follow(self.restore, "From a snapshot")
        self.expect_data_after_a_reboot(1, 2, 3)


class ManagedTlsTest(Runbooks, unittest.TestCase):
    kind, restore = "Managed TLS", "a secure cluster"

    def settings(self, _number):
        return ("STELE_INIT=true STELE_JOIN=10.0.0.1,10.0.0.2,10.0.0.3 "
                "STELE_JOIN_TOKEN_FILE=/var/lib/stele/token")

    def found_cluster(self):
        self.follow(self.restore, steps=(3, 4, 5))


class OtherClusterTest(Runbooks, unittest.TestCase):
    kind, restore = "Other clusters", "other clusters"

    def settings(self, number):
        url = f"http://10.0.0.{number}"
        urls = f"ETCD_{{LISTEN,ADVERTISE}}_CLIENT_URLS={url}:2379 ETCD_LISTEN_PEER_URLS={url}:2380"
        cluster = ",".join(f"m{each}=http://10.0.0.{each}:2380" for each in (1, 2, 3))
        return urls if number == 4 else (
            f"{urls} ETCD_NAME=m{number} ETCD_INITIAL_ADVERTISE_PEER_URLS={url}:2380 "
            f"ETCD_INITIAL_CLUSTER={cluster}")

    def found_cluster(self):
        self.follow(self.restore, steps=(4,))
        self.follow("a lost member", steps=(2,))

    def test_a_host_that_lists_only_itself_loses_its_data(self):
        lost = self.hosts[2]
        for host in self.hosts[:3]:
            host.run("systemctl stop stele")
        lost.run("sed -i 's|^ETCD_INITIAL_CLUSTER=.*,|ETCD_INITIAL_CLUSTER=|' /etc/default/stele",
                 "rm -r /var/lib/stele/default")
        self.follow("a lost member", steps=(1,))
        lost.run("systemctl start --no-block stele")
        eventually(lambda: lost.attempt("grep 'cannot fetch cluster info' /run/stele.log")[0] == 0)
        for host in self.hosts[:2]:
            host.run("systemctl start --no-block stele")
        eventually(lambda: self.first.attempt("stele get kept")[0] == 0)
        lost.run("systemctl restart stele")
        self.expect_data_after_a_reboot(1, 2, 3)

    def test_an_archive(self):
        self.enable_backup()
        self.follow(self.restore, "From an archive", "With a continuous backup")
        self.expect_data_after_a_reboot(1, 2, 3)
        self.first.run("stele backup now")


if __name__ == "__main__":
    enter_own_network()
    ip([], "link add lan type bridge", "link set lan up")
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", type=pathlib.Path, required=True)
    options, names = parser.parse_known_args()
    Runbooks.programs = options.server.resolve().parent
    unittest.main(argv=sys.argv[:1] + names)
