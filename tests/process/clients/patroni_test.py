"""Patroni, unchanged, keeps two PostgreSQL servers on three members: it elects a leader, hands over,
and fails over, with members killed on the way. `stele render` keeps an HAProxy in step with its keys.
usage: patroni_test.py --server STELED

Ends with 77 where Patroni or PostgreSQL is not installed.
"""

import json
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
import urllib.request

from etcdctl_cluster import dying_with_parent, free_ports
from haproxy import RENDER_FLAGS, start_haproxy
from members import Cluster
from waiting import eventually

SERVER = sys.argv[sys.argv.index("--server") + 1]
BUILD = pathlib.Path(__file__).resolve().parents[3] / "build"
POSTGRES_ROOT = BUILD / "long/postgresql"
POSTGRES = sorted(POSTGRES_ROOT.glob("usr/lib/postgresql/*/bin"))
if shutil.which("patroni") is None or not POSTGRES or os.geteuid() != 0:
    print("skipped: needs root, and Patroni and PostgreSQL from ./dev test --long")
    sys.exit(77)

PATIENCE_S = 90
USER, GROUP = "nobody", "nogroup"  # PostgreSQL does not run as root.
SUPERUSER = "postgres"
# The shortest that Patroni takes.
TTL_S = 20
UNPACKED = BUILD / "reference/root/usr"


def copy_postgres(directory):
    """USER may have no access to the source tree. Returns the directory of the copied programs."""
    copy = directory / "postgresql"
    shutil.copytree(POSTGRES_ROOT, copy, symlinks=True,
                    ignore=shutil.ignore_patterns("bitcode", "doc", "locale", "man"))
    subprocess.run(["chmod", "-R", "a+rX", copy], check=True)
    return copy / POSTGRES[-1].relative_to(POSTGRES_ROOT)


def configuration(directory, name, hosts, rest, port):
    """YAML is also JSON."""
    users = {each: {"username": each, "password": "secret"}
             for each in ("superuser", "replication", "rewind")}
    users["superuser"]["username"] = SUPERUSER
    return json.dumps({
        "scope": "pair", "name": name, "etcd3": {"hosts": hosts},
        "restapi": {"listen": f"127.0.0.1:{rest}", "connect_address": f"127.0.0.1:{rest}"},
        "bootstrap": {
            "dcs": {"ttl": TTL_S, "loop_wait": 1, "retry_timeout": 5,
                    "postgresql": {"use_pg_rewind": True,
                                   "parameters": {"shared_buffers": "16MB", "wal_keep_size": "64MB",
                                                  "max_connections": 20, "fsync": "off"}}},
            "initdb": [{"encoding": "UTF8"}, "data-checksums", "no-sync"]},
        "postgresql": {
            "listen": f"127.0.0.1:{port}", "connect_address": f"127.0.0.1:{port}",
            "data_dir": f"{directory}/{name}/data", "pgpass": f"{directory}/{name}/pgpass",
            "bin_dir": str(copy_postgres(directory / name)), "authentication": users,
            "pg_hba": ["host all all 127.0.0.1/32 trust", "host replication all 127.0.0.1/32 trust",
                       "local all all trust"],
            "parameters": {"unix_socket_directories": f"{directory}/{name}"}}})


def patroni_command(directory):
    """USER may have no access to the source tree, so the unpacked Patroni runs from a copy."""
    if not (UNPACKED / "bin/patroni").exists():
        return ["patroni"]
    shutil.copytree(UNPACKED / "lib/python3/dist-packages", directory / "modules")
    shutil.copy(UNPACKED / "bin/patroni", directory)
    subprocess.run(["chmod", "-R", "a+rX", directory / "modules", directory / "patroni"], check=True)
    return ["env", f"PYTHONPATH={directory}/modules", str(directory / "patroni")]


class Node:
    """One Patroni with its PostgreSQL."""

    def __init__(self, directory, name, hosts):
        self.name = name
        self.directory = directory / name
        self.directory.mkdir()
        self.rest, self.port = free_ports(2)
        self.file = directory / f"{name}.yml"
        self.file.write_text(configuration(directory, name, hosts, self.rest, self.port))
        self.command = patroni_command(self.directory)
        shutil.chown(self.directory, USER)
        self.process = None
        self.last_words = ""

    def start(self):
        """In a process namespace: PostgreSQL is no child of Patroni, but ends with the namespace."""
        with open(self.directory / "log", "ab") as log:
            self.process = subprocess.Popen(
                dying_with_parent(
                    ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc",
                     "setpriv", f"--reuid={USER}", f"--regid={GROUP}", "--clear-groups", "--pdeathsig=KILL",
                     *self.command, str(self.file)]),
                stdout=log, stderr=log, stdin=subprocess.DEVNULL, cwd=self.directory)

    def kill(self):
        """As if the machine had lost its power: Patroni and PostgreSQL at once."""
        self.process.kill()
        self.process.wait()
        for left in self.directory.glob("data/postmaster.pid"):
            left.unlink()  # In the next namespace the same id may be another process.

    def about(self):
        """What the node says about itself; empty if it says nothing."""
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.rest}/patroni", timeout=5) as answer:
                return json.load(answer)
        except (OSError, ValueError):
            return {}

    def query(self, text, port=None):
        done = subprocess.run([POSTGRES[-1] / "psql", "-h", "127.0.0.1", "-p", str(port or self.port), "-U", SUPERUSER,
                               "-Atqc", text, "postgres"], capture_output=True, text=True, check=False,
                              timeout=PATIENCE_S, env={**os.environ, "PGCONNECT_TIMEOUT": "5"})
        return done.stdout.strip() if done.returncode == 0 else f"error: {done.stderr}"


class PatroniTest(unittest.TestCase):
    def setUp(self):
        holder = tempfile.TemporaryDirectory(prefix="stele-patroni-")
        self.addCleanup(holder.cleanup)
        self.directory = pathlib.Path(holder.name)
        self.directory.chmod(0o755)
        self.cluster = Cluster(SERVER, self.directory / "run", members=3).start()
        self.addCleanup(self.cluster.stop)
        self.nodes = [Node(self.directory, name, self.cluster.clients) for name in ("one", "two")]

    def run(self, result=None):
        before = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            for node in self.nodes:
                print(f"--- {node.name}\n{node.last_words}")

    def await_fact(self, what, fact):
        began = time.monotonic()
        eventually(fact, lambda: f"never: {what}\n{self.patronictl('list')}", PATIENCE_S, 0.1)
        print(f"{time.monotonic() - began:5.1f} s until {what}", flush=True)

    def patronictl(self, *words):
        done = subprocess.run(["patronictl", "-c", self.nodes[0].file, *words], capture_output=True,
                              text=True, check=False, timeout=PATIENCE_S)
        return done.stdout + done.stderr

    def start(self, node):
        node.start()
        self.addCleanup(self.end, node)

    @staticmethod
    def end(node):
        node.last_words = (node.directory / "log").read_text()[-6000:]
        node.kill()

    def leads(self, node):
        """Newer releases of Patroni say primary."""
        about = node.about()
        return about.get("state") == "running" and about.get("role") in ("master", "primary")

    def follows(self, node):
        """Streams from the other one, and not only just started."""
        return node.query("SELECT count(*) FROM pg_stat_wal_receiver WHERE status = 'streaming'") == "1"

    def start_proxy(self):
        self.proxy_ports = free_ports(2)
        primary, replicas = (f"127.0.0.1:{port}" for port in self.proxy_ports)
        render = subprocess.Popen(
            dying_with_parent([pathlib.Path(SERVER).parent / "stele", "render", "--prefix=/service/pair/",
                               "--endpoints", ",".join(self.cluster.clients), *RENDER_FLAGS,
                               f"{BUILD.parent}/examples/patroni/haproxy.cfg.in:haproxy.cfg"]),
            cwd=self.directory, env={**os.environ, "PRIMARY_ADDRESS": primary, "REPLICAS_ADDRESS": replicas})
        self.addCleanup(render.wait)
        self.addCleanup(render.kill)
        self.await_fact("HAProxy's file is rendered", (self.directory / "haproxy.cfg").exists)
        start_haproxy(self, self.directory)

    def await_routes(self, *nodes):
        """The primary, and then the replica."""
        for node, port in zip(nodes, self.proxy_ports):
            self.await_fact(f"HAProxy leads to {node.name}", lambda: node.query("SHOW port", port) == str(node.port))

    def test_two_nodes(self):
        one, two = self.nodes
        self.start(one)
        self.await_fact("the first leads", lambda: self.leads(one))
        self.start(two)
        self.await_fact("the second follows", lambda: self.follows(two))
        self.assertEqual(one.query("CREATE TABLE t (n int); INSERT INTO t VALUES (1); SELECT n FROM t"), "1")
        self.await_fact("the second has the row", lambda: two.query("SELECT n FROM t") == "1")
        self.assertRegex(self.patronictl("list"), r"one .*Leader")
        self.start_proxy()
        self.await_routes(one, two)

        self.cluster[0].end()
        self.await_fact("the second may take over", lambda: "two" in self.patronictl("list"))
        print(self.patronictl("switchover", "--force", "--candidate", "two", "pair"))
        self.await_fact("the second leads", lambda: self.leads(two))
        self.cluster[0].start()
        self.await_fact("the first follows", lambda: self.follows(one))
        self.assertEqual(two.query("INSERT INTO t VALUES (2); SELECT count(*) FROM t"), "2")
        self.await_fact("the first has the row", lambda: one.query("SELECT count(*) FROM t") == "2")
        self.await_routes(two, one)

        self.cluster[1].end()
        two.kill()
        self.await_fact("the first leads again", lambda: self.leads(one))
        self.assertEqual(one.query("INSERT INTO t VALUES (3); SELECT count(*) FROM t"), "3")
        self.assertRegex(self.patronictl("list"), r"one .*Leader")
        self.await_routes(one)
        two.start()
        self.await_fact("the second follows again", lambda: self.follows(two))
        self.await_fact("the second has the row", lambda: two.query("SELECT count(*) FROM t") == "3")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
