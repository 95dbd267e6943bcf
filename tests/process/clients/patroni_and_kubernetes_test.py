"""Patroni and kube-apiserver on a cluster made with --init, while a spare replaces its leader and
its CAs are rotated. PostgreSQL must not fail over, and no acknowledged write may be lost.

usage: patroni_and_kubernetes_test.py --server STELED

Ends with 77 without root, Patroni, PostgreSQL or kube-apiserver.
"""

import http.client
import json
import os
import shutil
import sys
import time
import unittest

from api_server import ApiServer
from patroni_test import TTL_S, USER, Node
from secure_clients import SecureClientsTest, tls_flags
from secure_members import Repeater
from waiting import eventually

MAPS = "/api/v1/namespaces/default/configmaps"


class PatroniAndKubernetesTest(SecureClientsTest):
    def await_fact(self, what, fact):
        began = time.monotonic()
        eventually(fact, f"never: {what}", 180, 0.2)
        print(f"{time.monotonic() - began:5.1f} s until {what}", flush=True)

    def start_patroni(self, name, **login):
        self.stele("cert", "issue", "patroni", "--role=patroni", f"--out={name}-files")
        files = self.root / f"{name}-files"
        for path in files, *files.iterdir():
            shutil.chown(path, USER)
        self.background("stele", "cert", "renew", files, "--watch")
        node = Node(self.root, name, [each.address for each in self.members])
        settings = json.loads(node.file.read_text())
        settings["etcd3"].update(protocol="https", cacert=f"{files}/ca.crt",
                                 cert=f"{files}/client.crt", key=f"{files}/client.key", **login)
        node.file.write_text(json.dumps(settings))
        node.start()
        self.addCleanup(lambda: print((node.directory / "log").read_text()[-600:]))
        self.addCleanup(node.kill)
        return node

    def start_api_server(self, name):
        files = self.root / "kube"
        server = ApiServer(self.root / name, None, f"--etcd-cafile={files}/ca.crt",
                           f"--etcd-certfile={files}/client.crt",
                           f"--etcd-keyfile={files}/client.key",
                           servers=",".join(f"https://{each.address}" for each in self.members))
        self.addCleanup(server.end)
        server.await_ready()
        self.api = server

    def create_map(self, number):
        try:
            return self.api.call("POST", MAPS, {"metadata": {"name": f"n{number}"}})[0] == 201
        except (OSError, http.client.HTTPException):
            return False

    def voters(self):
        shown = self.run_client("stele", "cluster", "show", "-w", "json")
        members = json.loads(shown.stdout)["members"] if shown.returncode == 0 else []
        return {each["name"] for each in members if each["role"] == "voter"}

    def leader_key(self):
        (found,) = json.loads(self.stele("get", "/service/pair/leader", "-w", "json"))["kvs"]
        return found["value"], found["create_revision"]

    def replace_the_leader(self):
        leader_id = int(self.post(self.first.root_files, "maintenance/status", {})[1]["leader"])
        listed = self.listed()
        (leader,) = [each for each in self.members if listed[each.name]["ID"] == leader_id]
        others = [each for each in self.members if each is not leader]
        self.first = others[0]
        leader.end()
        self.await_fact("the spare votes", lambda: self.voters() == {each.name for each in others})
        return others

    def rotate(self):
        """kube-apiserver reads its CAs once, so --exec has this test restart it."""
        self.background("stele", "cert", "renew", "kube", "--watch",
                        "--exec=touch restart; while [ -e restart ]; do sleep 0.1; done")
        rotation, _ = self.background("stele", "cert", "rotate-ca",
                                      *tls_flags(self.first.root_files),
                                      f"--endpoints={self.first.address}")
        for name in "with-both-cas", "with-the-new-ca":
            self.await_fact("kube-apiserver has new files", (self.root / "restart").exists)
            old = self.api
            self.start_api_server(name)
            old.end()
            (self.root / "restart").unlink()
        self.await_fact("the rotation has ended", lambda: rotation.poll() is not None)
        self.assertEqual(rotation.returncode, 0)

    def test_a_replacement_and_a_rotation(self):
        self.root.chmod(0o755)
        self.members = self.cluster(3)
        self.stele("cluster", "set", "--voters=3", "--replace-after=10s")
        self.members.append(self.joiner().start().ready())
        self.stele("role", "add", "patroni")
        self.stele("role", "grant-permission", "patroni", "--prefix", "readwrite", "/service/")
        self.stele("user", "add", "patroni:secret")
        self.stele("user", "grant-role", "patroni", "patroni")
        self.issue("kube-apiserver", "kube")
        self.start_api_server("api")
        one = self.start_patroni("one")
        self.await_fact("PostgreSQL runs", lambda: one.about().get("role") in ("master", "primary"))
        two = self.start_patroni("two", username="patroni", password="secret")
        self.await_fact("it has a replica",
                        lambda: two.query("SELECT status FROM pg_stat_wal_receiver") == "streaming")
        self.assertEqual(one.query("CREATE TABLE t (n int)"), "")
        leader_key = self.leader_key()

        with Repeater(lambda number: one.query(f"INSERT INTO t VALUES ({number})"), 0.1) as rows, \
                Repeater(self.create_map, 0.1) as maps:
            self.await_fact("both take writes", lambda: sum(maps.results) > 20)
            voters = self.replace_the_leader()
            self.rotate()
            # Open connections would hide a client that cannot connect under the new CAs.
            for member in voters:
                member.stop()
                member.start().ready()
                goal = sum(maps.results) + 20
                self.await_fact("Kubernetes writes again", lambda: sum(maps.results) > goal)
            until = time.monotonic() + TTL_S + 5
            self.await_fact("a lease would have expired", lambda: time.monotonic() > until)

        print(f"acknowledged: {rows.results.count('')} of {len(rows.results)} rows, "
              f"{sum(maps.results)} of {len(maps.results)} ConfigMaps")
        self.assertEqual(set(rows.results), {""})
        self.assertEqual(self.leader_key(), leader_key)
        self.assertEqual(one.about()["timeline"], 1)
        self.assertIn("members/two", self.stele("get", "--prefix", "--keys-only", "/service/"))
        self.await_fact("the replica has all rows",
                        lambda: two.query("SELECT count(*) FROM t") == str(len(rows.results)))
        stored = {each["metadata"]["name"] for each in self.api.call("GET", MAPS)[1]["items"]}
        self.assertEqual({f"n{i}" for i, is_ok in enumerate(maps.results) if is_ok} - stored, set())


if __name__ == "__main__":
    if shutil.which("kube-apiserver") is None:
        print("skipped: needs kube-apiserver from ./dev test --long")
        sys.exit(77)
    SecureClientsTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=sys.argv[:1], verbosity=2)
