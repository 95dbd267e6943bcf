"""Neither a host's name nor a backup URL is taken as proof of what is behind it."""

import copy
import json
import re
import signal

from lab_case import fleet_lab, main
from volume_case import VolumeCase, wait_until


class IdentityCase(VolumeCase):
    def deploy(self, job, *flags):
        self.run_job(job, "-v", "data:/d", *flags)
        return self.home_and_other(job)

    def restart(self, host, *flags):
        host.agent.end(signal.SIGTERM)
        host.flags = [*self.agent_flags, *flags]
        host.start_agent()

    def await_text(self, command, pattern):
        wait_until(f"{command} shows {pattern}",
                   lambda: re.search(pattern, self.stele("fleet", command).stdout))

    def await_ready(self, job, host):
        wait_until(f"{job} is ready on {host}", lambda: any(
            (each["host"], each["state"]) == (host, "ready") for each in self.instances(job)))

    def running(self, host):
        return host.cli("ps", "--quiet").split()


class RenameTest(IdentityCase):
    def use(self, host, code=0):
        self.await_text("volumes", rf"stele.db.data +{host}")
        self.fleet("volumes", "use", "db/data", "--host", host, code=code)

    def test_a_renamed_host_has_one_writer(self):
        home, _ = self.deploy("db")
        self.shell("db", "echo kept >/d/rows")
        self.restart(home, "--name=second")
        self.await_text("hosts", "hosts accept second")
        self.fleet("hosts", "accept", "second")
        self.assertEqual(self.running(home), [])
        self.use("second")
        self.await_ready("db", "second")
        former = self.running(home)

        # The default state directory changes with the name. The old one's agent serves DNS a while.
        self.restart(home, "--name=third", f"--state-dir={home.directory}/third",
                     f"--dns-listen={home.address}:5353")
        self.use("third", code=1)
        self.await_text("ps", "of an agent named second can write")
        self.assertEqual(self.running(home), former)
        home.cli("rm", "--force", *former)
        self.await_ready("db", "third")
        self.assertEqual(self.shell("db", "cat /d/rows"), "kept\n")


class RecordsTest(IdentityCase):
    def test_a_first_backup_and_what_is_left_of_it_after_a_rename(self):
        home, _ = self.deploy("db")
        self.shell("db", "echo rows >/d/rows")
        self.fleet("volumes", "import", "db/data", self.write("other/rows").parent, "--yes")
        (self.bucket / "volumes").rmdir()
        with self.subTest("a missing mount"):
            self.assertIn("own disk", self.fleet("volumes", "backup", "db/data", code=1))
        fleet_lab.run([*home.namespaces.enter, "mount", "-t", "tmpfs", "none", str(self.bucket)])
        self.fleet("volumes", "backup", "db/data")
        backed_up = re.search(r"backed up \S+ \S+", self.fleet("volumes"))[0]
        self.restart(home, "--name=second")
        self.await_text("hosts", "hosts accept second")
        self.fleet("hosts", "accept", "second")
        self.await_text("volumes", r"-replaced-\w+ +second")
        self.fleet("volumes", "use", "db/data", "--host", "second")
        self.await_ready("db", "second")
        wait_until("the old name is down",
                   lambda: not self.stele("get", f"/stele/fleet/hosts/{home.name}/agent").stdout)
        with self.subTest("a replaced copy"):
            self.fleet("hosts", "rm", home.name)
        self.await_text("volumes", f"stele.db.data +second.*{backed_up}")


class RollbackTest(IdentityCase):
    def test_a_disk_that_goes_back_by_a_minute_is_noticed(self):
        home, _ = self.deploy("db")
        file = home.directory / "agent/mark"
        image = file.read_text()
        wait_until("the mark has risen",
                   lambda: json.loads(file.read_text())["low"] > json.loads(image)["high"])
        home.kill()
        file.write_text(image)
        home.boot()
        self.await_text("hosts", "disk is older")


class CloneTest(IdentityCase):
    def boot_clone(self, original, disk):
        clone = copy.copy(original)
        clone.programs, clone.name, clone.address = [], "host3", f"{fleet_lab.NETWORK}.3"
        clone.socket = self.lab.directory / "clone.sock"
        clone.flags = [*self.agent_flags, f"--name={original.name}"]
        self.lab.hosts.append(clone)
        self.lab.on_boot = lambda host: fleet_lab.run(
            [*host.namespaces.enter, "mount", "--bind", str(disk), str(original.directory)])
        clone.boot()
        return clone

    def await_host(self, name, address, state):
        self.await_text("hosts", rf"{name} +{state} .*{re.escape(address)}\b")

    def test_a_clone_waits_and_a_new_address_does_not(self):
        home, _ = self.deploy("db")
        self.shell("db", "echo old >/d/rows")
        disk = self.lab.directory / "clone"
        fleet_lab.run(["cp", "-a", str(home.directory), str(disk)])
        self.shell("db", "echo new >/d/rows")
        home.agent.end(signal.SIGTERM)
        clone = self.boot_clone(home, disk)
        self.await_host(home.name, clone.address, r"\w+")
        self.assertIn("comes from another machine", self.fleet("hosts"))
        self.assertEqual(self.running(clone), [])

        home.address = f"{fleet_lab.NETWORK}.9"
        home.namespaces.ip(f"address add {home.address}/24 dev eth0")
        home.start_agent()
        self.await_host(home.name, home.address, r"(?!unavailable)\w+")
        self.await_ready("db", home.name)
        self.assertEqual(self.shell("db", "cat /d/rows"), "new\n")
        self.assertEqual(self.running(clone), [])

        home.agent.end(signal.SIGTERM)
        self.await_host(home.name, clone.address, "unavailable")
        self.fleet("hosts", "accept", home.name)
        self.await_ready("db", home.name)
        self.assertEqual(self.shell("db", "cat /d/rows"), "old\n")
        clone.kill()
        home.start_agent()
        self.await_text("hosts", "disk is older")


class CopyTest(IdentityCase):
    def test_another_writer_prevents_a_copy(self):
        home, other = self.deploy("busy")
        for mode in ("ro", "rw"):
            home.cli("run", "--detach", f"--name=by-hand-{mode}", "--network=none",
                     f"--cgroup-parent=/{self.lab.directory.name}",
                     f"--volume=stele.busy.data:/d:{mode}", fleet_lab.IMAGE)
        for words in (["export"], ["backup"], ["move", "--to", other.name]):
            self.assertIn("by-hand-rw", self.fleet("volumes", *words, "busy/data", code=1))
        home.cli("rm", "--force", "by-hand-rw")
        self.fleet("volumes", "move", "busy/data", "--to", other.name)

    def test_backups_need_the_known_repository(self):
        self.deploy("one")
        self.deploy("two", "--not-beside=one")
        self.fleet("volumes", "backup", "one/data")
        real = self.bucket.rename(self.lab.directory / "unmounted")
        self.bucket.mkdir()
        for job in ("one", "two"):
            refusal = self.fleet("volumes", "backup", f"{job}/data", code=1)
        key = re.search(r"stele put (\S+) new", refusal)[1]
        self.stele("del", key)
        self.assertIn("no repository", self.fleet("volumes", "backup", "one/data", code=1))
        self.assertEqual(list(self.bucket.iterdir()), [])
        self.stele("put", key, "new")
        (self.bucket / "volumes").mkdir()
        self.fleet("volumes", "backup", "two/data")
        self.bucket.rename(self.lab.directory / "local")
        real.rename(self.bucket)
        for words in (["backup"], ["restore", "--yes"]):
            self.assertIn("another repository", self.fleet("volumes", *words, "one/data", code=1))


class NoNetworkTest(IdentityCase):
    @classmethod
    def prepare_store(cls):
        cls.agent_flags = []
        cls.host_flags = [["--dns-listen=127.0.0.1:5353"]]

    def test_a_domain_fails_unless_the_network_is_off_on_purpose(self):
        service = {"image": fleet_lab.IMAGE, "deploy": {"update_config": {"monitor": "1s"}}}
        self.apply("pair", json.dumps({"services": {"db": service}}))
        web = {**service, "expose": ["8000"], "x-stele": {"domains": ["shop.example"]}}
        both = json.dumps({"services": {"db": service, "web": web}})
        self.assertIn("web is cut off from db", self.apply("pair", both, code=1))
        self.assertIn("unreachable", self.fleet("ps"))
        self.restart(self.hosts[0], "--network=off")
        self.await_text("hosts", "has --network=off")
        self.apply("pair", both)


if __name__ == "__main__":
    main()
