"""Volumes with real containers: moves, archives, relative paths, backups and a lost store."""

import hashlib
import os
import stat
import subprocess
import time

from lab_case import STORE, fleet_lab, get, main, serves
from metrics_page import MetricsPage
from volume_case import VolumeCase, wait_until


def service(name, mounts, more=""):
    return (f"  {name}: {{image: '{fleet_lab.IMAGE}', volumes: {mounts}, "
            f"deploy: {{update_config: {{monitor: 1s}}}}, {more}}}\n")


def lease_renewals():
    return MetricsPage(get(STORE, "/metrics")[1]).value("etcd_debugging_lease_renewed_total")


def fill(top):
    (top / "empty").mkdir()
    (top / "rows").write_bytes(os.urandom(700_000))
    (top / os.fsdecode(b"-odd \xff\n")).touch()
    with open(top / "sparse", "wb") as file:
        file.seek(20 << 20)
        file.write(b"end")
    os.link(top / "rows", top / "twin")
    os.symlink("/nowhere", top / "link")
    os.mkfifo(top / "pipe")
    os.setxattr(top / "rows", "user.kind", b"a\0b")
    for path, mode in [(top, 0o2750), (top / "rows", 0o4711)]:
        os.chown(path, 4321, 99)
        path.chmod(mode)


def describe(top):
    found = {}
    for path in [top, *top.rglob("*")]:
        about = path.lstat()
        facts = found[str(path.relative_to(top))] = [about.st_mode, about.st_uid, about.st_gid]
        if stat.S_ISREG(about.st_mode):
            facts += [about.st_nlink, about.st_mtime_ns, hashlib.md5(path.read_bytes()).hexdigest(),
                      {name: os.getxattr(path, name) for name in os.listxattr(path)}]
        elif path.is_symlink():
            facts.append(os.readlink(path))
    return found


class VolumesTest(VolumeCase):
    maxDiff = None

    def test_a_move_and_an_archive_keep_everything(self):
        self.apply("files", "services:\n" + service("files", ["data:/data"], "restart: 'no'"))
        home, other = self.home_and_other("files")
        fill(self.place(home, "stele.files.data"))
        expected = describe(self.place(home, "stele.files.data"))
        self.assertIn("last copy", self.fleet("hosts", "rm", home.name, code=1))
        move = ["volumes", "move", "files/data", "--to", other.name]
        self.fleet("drain", other.name)
        self.assertIn("drained", self.fleet(*move, code=1))
        self.fleet("undrain", other.name)
        self.fleet(*move)
        self.assertIn("already", self.fleet(*move))
        self.assertEqual(self.shell("files", "echo $FLEET_HOST").strip(), other.name)
        place = self.place(other, "stele.files.data")
        self.assertEqual(describe(place), expected)

        archive = self.lab.directory / "data.tar"
        with open(archive, "wb") as file:
            subprocess.run([self.programs / "stele", f"--endpoints={STORE}", "fleet", "volumes",
                            "export", "files/data"], stdout=file, check=True, timeout=120)
        (place / "later").touch()
        cut = self.write("cut.tar")
        cut.write_bytes(archive.read_bytes()[:1536])
        load = ["volumes", "import", "files/data"]
        self.assertIn("--yes", self.fleet(*load, archive, code=1))
        self.assertIn("not a whole", self.fleet(*load, cut, "--yes", code=1))
        self.fleet(*load, archive, "--yes")
        self.assertEqual(describe(place), expected)
        self.assertLess((place / "sparse").stat().st_blocks, 1000)
        self.assertEqual(self.shell("files", "ls /data/later /data/twin; true"), "/data/twin\n")
        former, = [each["name"] for each in self.volumes("files") if "replaced" in each["name"]]
        self.assertTrue((self.place(other, former) / "later").exists())
        self.fleet("volumes")

    def test_relative_paths_are_nested_imported_and_moved_together(self):
        self.write("paths/data/db/large", "x" * 3_000_000)
        self.write("paths/one.db", "y" * 300_000)
        self.write("paths/conf/kept")
        dropped = self.write("paths/conf/dropped")
        text = ("services:\n" + service("reader", ["./data:/source:ro"]) + service(
            "writer", ["./data/db:/rows", "./data/new:/new", "./one.db:/one", "./conf:/conf"]))
        self.assertIn("importing", self.apply("paths", text))
        self.shell("writer", "echo >>/rows/large; echo >>/one; touch /new/a /conf/own")
        _, other = self.home_and_other("writer")
        self.fleet("volumes", "move", "paths/./data/db", "--to", other.name)
        dropped.unlink()
        self.assertIn("is not sent", self.apply("paths", text))
        self.assertEqual(self.shell("reader", "wc -c </source/db/large; ls /source/new").split(),
                         ["3000001", "a"])
        self.assertEqual(self.shell("writer", "wc -c </one; ls /conf").split(),
                         ["300001", "kept", "own"])
        self.fleet("rollback", "writer")
        self.assertEqual(self.shell("writer", "ls /conf").split(), ["dropped", "kept", "own"])

    def test_backups_restore_and_a_failed_one_leaves_the_job_running(self):
        self.apply("notes", "services:\n" + service(
            "notes", ["data:/data"], "x-stele: {backup: {schedule: '0 0 29 2 *', keep: 1s}}"))
        place = self.place(self.home_and_other("notes")[0], "stele.notes.data")
        fill(place)
        self.fleet("volumes", "backup", "notes/data")
        self.fleet("volumes", "backup", "notes/data")
        expected, then = describe(place), time.strftime("%F %T")
        (place / "rows").unlink()
        time.sleep(1)
        self.fleet("volumes", "backup", "notes/data")
        self.assertEqual(self.fleet("volumes", "backups", "notes").count("notes/data"), 2)
        self.fleet("volumes", "restore", "notes/data", "--at", then, "--yes")
        self.assertEqual(describe(place), expected)
        with subprocess.Popen([self.programs / "stele", f"--endpoints={STORE}", "fleet", "volumes",
                               "backup", "notes/data"], stderr=subprocess.PIPE) as command:
            next(line for line in command.stderr if b"stopping" in line)
            command.kill()
        wait_until("the failure shows", lambda: self.volumes("notes")[0]["backup_problem"])
        wait_until("the job runs again", lambda: self.jobs()["notes"]["ready"])

    def test_a_dump_counts_only_if_its_command_succeeds(self):
        self.apply("dumps", "services:\n" + service("dumps", ["data:/data"], (
            "x-stele: {backup: {schedule: '0 0 29 2 *', dump: 'echo head; cat /data/rows'}}")))
        self.shell("dumps", "echo one >/data/rows")
        self.fleet("volumes", "backup", "dumps/data")
        self.shell("dumps", "rm /data/rows")
        self.assertIn("the dump failed", self.fleet("volumes", "backup", "dumps/data", code=1))
        self.assertEqual(self.stele("fleet", "volumes", "dump", "dumps/data").stdout, "head\none\n")

    def test_with_an_empty_store_services_stay_reachable_and_keep_their_data(self):
        files = {name: "services:\n" + service("db", ["data:/data"], f"ports: ['{port}:8000']")
                 for name, port in [("shop", 8081), ("blog", 8082)]}
        for project, job in [("shop", "db"), ("blog", "blog-db")]:
            self.apply(project, files[project] + service(f"{project}-web", []))
            self.shell(job, f"echo {project} >/data/owner")
        wait_until("earlier jobs are gone", lambda: len(self.jobs()) == 4)
        before = self.containers()
        self.lose_the_store()
        wait_until("the hosts object", lambda: self.volumes("shop") and self.volumes("blog")
                   and self.stele("fleet", "hosts").stdout.count("hosts accept") == 2)
        self.fleet("hosts")
        self.assertEqual(self.volumes("shop")[0]["state"], "unknown")
        self.assertIn("does not follow", self.fleet("volumes", "rm", "shop/data", "--yes", code=1))
        # An agent renews its lease in the same step in which it would remove containers.
        goal, earliest = lease_renewals() + 2 * len(self.hosts), time.monotonic() + 5
        wait_until("the agents have taken more steps",
                   lambda: time.monotonic() > earliest and lease_renewals() >= goal)
        self.assertEqual(self.containers(), before)
        for host in self.hosts:
            self.assertTrue(serves(f"{host.address}:8081") and serves(f"{host.address}:8082"))
        for project in ("blog", "shop"):
            self.apply(project, files[project], "--detach")
        self.fleet("hosts", "accept", "--all")
        for project, job in [("blog", "db"), ("shop", "shop-db")]:
            self.apply(project, files[project])
            self.assertEqual(self.shell(job, "cat /data/owner").strip(), project)
        wait_until("the port answers", lambda: serves(f"{self.hosts[0].address}:8081"))


if __name__ == "__main__":
    main()
