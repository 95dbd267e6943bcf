"""Certificates and authorities change under load, and no request fails.
usage: tls_rotation_test.py --server STELED"""

import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest

from etcdctl_cluster import PATIENCE_S, free_ports
from members import Cluster
from tls_certificates import Authority
from tls_member import command_line

SERVER = None
REQUESTS_BETWEEN_CHANGES = int(20 * float(os.environ.get("STELE_PROCESS_SCALE", "1")))


class Load:
    """Requests one after another, each over a new connection, with the flags that `words` says then."""

    def __init__(self, program, words):
        self.program, self.words = program, words
        self.done, self.failures = 0, []
        self.stopping = False
        self.thread = threading.Thread(target=self._run)
        self.thread.start()

    def _run(self):
        while not self.stopping:
            code, text = command_line(self.program, [*self.words(), "put", "k", str(self.done)])
            if code != 0:
                self.failures.append(text)
            self.done += 1

    def stop(self):
        self.stopping = True
        self.thread.join()


def flags_of(endpoints, authority, pair):
    return ["--endpoints", endpoints, "--cacert", authority, "--cert", pair.certificate, "--key",
            pair.key]


class RotationTest(unittest.TestCase):
    def setUp(self):
        temporary = tempfile.TemporaryDirectory(prefix="stele-rotation-")
        self.addCleanup(temporary.cleanup)
        self.directory = pathlib.Path(temporary.name)
        self.old = Authority(self.directory, "old")
        self.new = Authority(self.directory, "new")
        self.stele = str(pathlib.Path(SERVER).parent / "stele")

    def path(self, name):
        return str(self.directory / name)

    def put(self, name, *sources):
        """Writes beside and renames."""
        with open(self.path(name + ".next"), "wb") as file:
            for source in sources:
                file.write(pathlib.Path(source).read_bytes())
        os.rename(self.path(name + ".next"), self.path(name))

    def show(self, pair):
        self.put("server.crt", pair.certificate)
        self.put("server.key", pair.key)

    def await_requests(self, loads):
        """Until every load has done a number of requests that began after this call."""
        goals = [load.done + 1 + REQUESTS_BETWEEN_CHANGES for load in loads]
        deadline = time.monotonic() + 2 * PATIENCE_S
        while any(load.done < goal for load, goal in zip(loads, goals)):
            self.assertLess(time.monotonic(), deadline)
            self.assertEqual([load.failures for load in loads], [[] for _ in loads])
            time.sleep(0.02)

    def await_health(self, words):
        deadline = time.monotonic() + PATIENCE_S
        while command_line(self.stele, [*words, "endpoint", "health"])[0] != 0:
            self.assertLess(time.monotonic(), deadline)

    def test_certificate_and_authority(self):
        self.show(self.old.issue("server-1", "server"))
        self.put("ca", self.old.certificate)
        shutil.copy(self.old.certificate, self.path("client-ca"))
        flags = [f"--cert-file={self.path('server.crt')}", f"--key-file={self.path('server.key')}",
                 f"--trusted-ca-file={self.path('ca')}", "--client-cert-auth",
                 f"--peer-cert-file={self.path('server.crt')}",
                 f"--peer-key-file={self.path('server.key')}",
                 f"--peer-trusted-ca-file={self.path('ca')}", "--peer-client-cert-auth"]
        cluster = Cluster(SERVER, self.directory / "cluster", flags=flags, scheme="https").start()
        self.addCleanup(cluster.stop)
        endpoints = ",".join(f"https://{client}" for client in cluster.clients)
        client = {"pair": self.old.issue("client-1", "client")}
        loads = []
        for program in ("etcdctl", self.stele):
            load = Load(program, lambda: flags_of(endpoints, self.path("client-ca"), client["pair"]))
            self.addCleanup(load.stop)
            loads.append(load)
        self.await_requests(loads)

        self.show(self.old.issue("server-2", "server"))  # another certificate
        self.await_requests(loads)
        self.put("ca", self.old.certificate, self.new.certificate)  # another authority
        self.put("client-ca", self.old.certificate, self.new.certificate)
        self.await_requests(loads)
        client["pair"] = self.new.issue("client-2", "client")
        self.show(self.new.issue("server-3", "server"))
        self.await_requests(loads)
        self.put("ca", self.new.certificate)
        self.put("client-ca", self.new.certificate)
        self.await_requests(loads)

        # The links between members follow when they are made anew.
        cluster[0].restart()
        self.await_requests(loads)
        for load in loads:
            load.stop()
            self.assertEqual(load.failures, [])
        self.await_health(flags_of(endpoints, self.new.certificate, client["pair"]))
        # Whom the old authority vouches for is a stranger now.
        words = flags_of(endpoints, self.new.certificate, self.old.issue("client-3", "client"))
        self.assertNotEqual(command_line(self.stele, [*words, "get", "k"])[0], 0)
        print(f"{sum(load.done for load in loads)} requests, 0 failed")


    def test_from_plain_to_mutual(self):
        pair = self.old.issue("all", "all")
        ca = self.old.certificate
        certificates = [f"--{side}{flag}" for side in ("", "peer-") for flag in (
            f"cert-file={pair.certificate}", f"key-file={pair.key}", f"trusted-ca-file={ca}")]
        cluster = Cluster(SERVER, self.directory / "cluster").start()
        self.addCleanup(cluster.stop)
        ports = free_ports(2 * len(cluster))
        secure_clients = [f"https://127.0.0.1:{port}" for port in ports[:len(cluster)]]
        secure_peers = [f"https://127.0.0.1:{port}" for port in ports[len(cluster):]]
        flags = {"words": ["--endpoints", ",".join(cluster.clients)]}
        loads = []
        for program in ("etcdctl", self.stele):
            load = Load(program, lambda: flags["words"])
            self.addCleanup(load.stop)
            loads.append(load)
        self.await_requests(loads)

        # Both ways to every port.
        for member, client, peer in zip(cluster, secure_clients, secure_peers):
            member.client_url = f"http://{member.address},{client}"
            member.flags = [*certificates, f"--listen-peer-urls={member.peer_url},{peer}"]
            member.restart()
            self.await_requests(loads)
        flags["words"] = flags_of(",".join(secure_clients), ca, pair)
        self.await_requests(loads)
        # The members go over to the secure peer ports, which are open by now.
        listed = command_line(self.stele, [*flags["words"], "member", "list"])[1].splitlines()
        for line in listed:
            identity, _, name = line.split(", ")[:3]
            code, text = command_line(self.stele, [*flags["words"], "member", "update", identity,
                                                   f"--peer-urls={secure_peers[int(name[1:])]}"])
            self.assertEqual(code, 0, text)
            self.await_requests(loads)
        # The plain ports are closed.
        for member, client, peer in zip(cluster, secure_clients, secure_peers):
            member.initial_cluster = ",".join(f"m{i}={url}" for i, url in enumerate(secure_peers))
            member.client_url, member.peer_url = client, peer
            member.flags = [*certificates, "--client-cert-auth", "--peer-client-cert-auth"]
            member.restart()
            self.await_requests(loads)
        for load in loads:
            load.stop()
            self.assertEqual(load.failures, [])
        self.await_health(flags["words"])
        print(f"{sum(load.done for load in loads)} requests, 0 failed")


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] != "--server":
        sys.exit(__doc__)
    SERVER = sys.argv[2]
    if not all(subprocess.run(["which", each], capture_output=True, check=False).returncode == 0
               for each in ("openssl", "etcdctl")):
        print("skipped: needs openssl and etcdctl")
        sys.exit(77)
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
