"""PostgreSQL under writes is renamed, moved among kills, and restored after a total loss."""

import itertools
import os
import shutil
import socket
import struct
import subprocess
import threading
import time
import unittest

from lab_case import ROOT, STORE, fleet_lab, main, serves
from volume_case import VolumeCase, wait_until

import example_images  # isort: skip

MINIO = ROOT / "build/long/minio/bin/minio"
BUCKET_SERVER = f"{fleet_lab.CALLER_ADDRESS}:9000"
FILE = """
services:
  %s:
    image: localhost/postgres:1
    environment: {POSTGRES_PASSWORD: example}
    ports: ["5432:5432"]
    volumes: ["data:/var/lib/postgresql/data"]
    x-stele: {backup: {schedule: "%s"}}
"""
SELDOM = "0 0 29 2 *"
STEPS = ["copying", "stopping the containers", "copying the last changes", "the old copy stays"]


class Connection:
    """As much of PostgreSQL's protocol as a trusted client needs."""

    def __init__(self, host, timeout):
        with socket.create_connection((host.address, 5432), timeout=0.3) as connection:
            connection.settimeout(timeout)
            self.stream = connection.makefile("rwb")
        self.exchange(b"", b"\0\3\0\0user\0postgres\0\0")

    def exchange(self, kind, body):
        self.stream.write(kind + struct.pack(">I", len(body) + 4) + body)
        self.stream.flush()
        rows = []
        while kind != b"Z":
            kind = self.stream.read(1)
            body = self.stream.read(int.from_bytes(self.stream.read(4), "big") - 4) if kind else b""
            if kind in (b"", b"E"):
                raise OSError(body)
            if kind == b"D":
                rows.append(int(body[6:]))
        return rows

    def query(self, text):
        return self.exchange(b"Q", text.encode() + b"\0")


class Writer(threading.Thread):
    """Commits rows through one host, and notes when each was acknowledged."""

    numbers = itertools.count()

    def __init__(self, host, committed, is_done):
        super().__init__(daemon=True)
        self.host, self.committed, self.is_done = host, committed, is_done
        self.start()

    def run(self):
        while not self.is_done.wait(0.05):
            try:
                connection = Connection(self.host, 3)
                while not self.is_done.wait(0.02):
                    number = next(self.numbers)
                    connection.query(f"insert into orders values ({number})")
                    self.committed[number] = time.monotonic()
            except OSError:
                continue


class DatabaseTest(VolumeCase):
    @classmethod
    def prepare_bucket(cls):
        if not MINIO.exists():
            raise unittest.SkipTest("MinIO is missing; ./dev test --long installs it")
        top = cls.lab.directory
        server = subprocess.Popen(
            [MINIO, "server", "--quiet", f"--address={BUCKET_SERVER}", top / "minio"],
            env={"HOME": top, "MINIO_ROOT_USER": "tester", "MINIO_ROOT_PASSWORD": "not-secret",
                 "MINIO_BROWSER": "off", "MINIO_UPDATE": "off"},
            preexec_fn=fleet_lab.die_with_parent)
        cls.addClassCleanup(server.wait)
        cls.addClassCleanup(server.kill)
        wait_until("MinIO serves", lambda: serves(BUCKET_SERVER, "/minio/health/ready"))
        (top / "s3").write_text(
            "[default]\naws_access_key_id = tester\naws_secret_access_key = not-secret\n")
        return ["--backup-url=s3://bucket/prod", f"--s3-endpoint=http://{BUCKET_SERVER}",
                f"--s3-credentials-file={top}/s3"]

    def load_image(self, host):
        archive = self.lab.directory / "postgres.tar"
        if not archive.exists():
            example_images.write_archive(
                archive, [each for each in example_images.IMAGES if "postgres" in each.name])
        host.cli("load", "--input", str(archive))

    def start_database(self, project):
        for host in self.hosts:
            self.load_image(host)
        self.apply(project, FILE % ("db", SELDOM))
        self.shell("db", f"echo 'host all all all trust' >{example_images.DATA}/pg_hba.conf; "
                         "kill -HUP 1")
        self.query("create table if not exists orders (id int)")
        self.committed, self.is_done = {}, threading.Event()
        self.addCleanup(self.is_done.set)
        self.writers = [Writer(host, self.committed, self.is_done) for host in self.hosts]
        self.assert_no_loss()

    def query(self, text):
        for _ in range(500):
            try:
                connection = Connection(self.hosts[0], 5)
            except OSError:
                time.sleep(0.2)
                continue
            return connection.query(text)
        return self.fail("the database does not answer")

    def assert_no_loss(self):
        wanted = len(self.committed) + 20
        wait_until("rows are committed", lambda: len(self.committed) > wanted)
        self.assertEqual(set(self.committed) - set(self.query("select id from orders")), set())

    def move_and_kill(self, step, victim):
        home, other = self.home_and_other("sql")
        with subprocess.Popen([self.programs / "stele", f"--endpoints={STORE}", "fleet", "volumes",
                               "move", "kills/data", "--to", other.name], text=True,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as command:
            said = ""
            while step not in said:
                line = command.stdout.readline()
                self.assertTrue(line, said)
                said += line
            if victim == "command":
                command.kill()
            elif victim == "store":
                self.kill_store()
                self.start_store()
            else:
                host = home if victim == "source" else other
                host.kill()
                host.boot()
            said += command.communicate(timeout=fleet_lab.PATIENCE_S)[0]
        self.wait_for_hosts()
        wait_until("the tickets are gone", lambda: "/transfers/" not in self.stele(
            "get", "--prefix", "--keys-only", "/stele/fleet/hosts/").stdout)
        self.assert_no_loss()
        wait_until("one instance is left", lambda: len(self.instances("sql")) == 1)
        if "the old copy stays" in said:
            self.assertIs(self.home_and_other("sql")[0], other)
        print(f"{victim} killed at '{step}': all {len(self.committed)} rows are there;",
              said.splitlines()[-1], flush=True)

    def test_a_rename_and_moves_with_kills_lose_no_row(self):
        self.start_database("kills")
        self.assertIn("--prune", self.apply("kills", FILE % ("sql", SELDOM), code=1))
        self.apply("kills", FILE % ("sql", SELDOM), "--prune")
        self.assert_no_loss()
        for victim, step in itertools.product(["source", "target", "command", "store"], STEPS):
            self.move_and_kill(step, victim)

    def test_a_gibibyte_moves_with_a_short_stop(self):
        self.start_database("large")
        self.query("create table ballast (filler char(1000)) with "
                   "(fillfactor = 10, autovacuum_enabled = false)")
        connection = Connection(self.hosts[0], 600)
        connection.query("insert into ballast select n from generate_series(1, 131072) n")
        connection.query("checkpoint")
        for host in self.hosts:
            fleet_lab.run([*host.namespaces.enter, *"tc qdisc add dev eth0 root tbf".split(),
                           *"rate 1gbit burst 2mb latency 20ms".split()])
        home, other = self.home_and_other("db")
        place = self.place(home, self.volumes("large")[0]["name"])
        os.sync()
        start = time.monotonic()
        self.fleet("volumes", "move", "large/data", "--to", other.name)
        self.assert_no_loss()
        times = sorted(each for each in list(self.committed.values()) if each > start)
        stop = max(later - earlier for earlier, later in itertools.pairwise(times))
        self.assertEqual(Connection(other, 600).query("select count(*) from ballast"), [131072])
        plain = self.time_a_plain_copy(home, place)
        print(f"the move stopped the database for {stop:.1f} s; a plain copy takes {plain:.1f} s")
        self.assertLess(stop, plain / 4)

    def time_a_plain_copy(self, host, place):
        target = self.write("plain/copy").parent
        start = time.monotonic()
        with socket.create_server((fleet_lab.CALLER_ADDRESS, 9999)) as server:
            host.start("tar", ["bash", "-c",
                               f"tar -c -C {place} . >/dev/tcp/{fleet_lab.CALLER_ADDRESS}/9999"])
            with server.accept()[0] as stream:
                subprocess.run(["tar", "-x", "-C", target], stdin=stream, check=True)
        os.sync()
        return time.monotonic() - start

    def test_the_bucket_and_the_keys_bring_it_back(self):
        self.start_database("shop")
        saved = set(self.committed)
        self.apply("shop", FILE % ("db", "* * * * *"))
        wait_until("the schedule has made a backup", lambda: any(
            each["backup_at"] or each["backup_problem"] for each in self.volumes("shop")), 300)
        self.assertIn("backed up 2", self.fleet("volumes"))
        self.assert_no_loss()
        self.is_done.set()
        for host in self.hosts:
            host.kill()
            shutil.rmtree(host.directory)
        self.lose_the_store()
        self.hosts[:] = [self.lab.add_host(self.agent_flags) for _ in range(2)]
        self.wait_for_hosts()
        for host in self.hosts:
            self.load_image(host)
        self.fleet("volumes", "backups")
        self.fleet("volumes", "restore", "shop", "--host", "host4")
        self.apply("shop", FILE % ("db", SELDOM))
        self.assertEqual(saved - set(self.query("select id from orders")), set())

        self.hosts.pop().kill()
        wait_until("host4 is down", lambda: self.volumes("shop")[0]["state"] == "host-down")
        self.fleet("hosts", "rm", "host4", code=1)
        self.fleet("volumes", "restore", "shop/data", "--host", "host3", "--yes")
        self.fleet("hosts", "rm", "host4")
        self.assertNotIn("host4", self.stele("get", "--prefix", "/stele/fleet/network/").stdout)
        self.assertEqual(saved - set(self.query("select id from orders")), set())


if __name__ == "__main__":
    main()
