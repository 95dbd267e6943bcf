"""`apply` succeeds only if visitors get the code that was just built."""

import contextlib
import json
import os
import re
import signal
import threading
import unittest
from collections.abc import Iterator

from lab_case import ROOT, fleet_lab, get, main
from volume_case import VolumeCase, wait_until

from fleet_workshop import Workshop  # lab_case has extended the path

RELEASE = ROOT / "build/long/release-bc4dd26e"
QUICK = {"deploy": {"update_config": {"monitor": "1s"}}, "init": True}


def server(page: str, listen: str, domain: str, port: int, **keys: object) -> dict[str, object]:
    """Its health check passes at once, whatever it listens on."""
    script = f"echo {page} >/tmp/index.html; sleep 2; exec httpd -f -p {listen} -h /tmp"
    return {"image": fleet_lab.IMAGE, "command": ["sh", "-c", script], **QUICK, **keys,
            "healthcheck": {"test": "true"},
            "x-stele": {"domains": [{"name": domain, "port": port}] if domain else [],
                        "ready_timeout": "8s"}}


class OutcomeCase(VolumeCase):
    def deploy(self, project: str, services: dict[str, object], *flags: str, code: int = 0) -> str:
        return self.apply(project, json.dumps({"services": services}), *flags, code=code)

    def page(self, domain: str, port: int = 80) -> str:
        try:
            status, body = get(f"{self.hosts[-1].address}:{port}", headers={"Host": domain})
        except OSError as error:
            return repr(error)
        return body.strip() if status == 200 else str(status)

    @contextlib.contextmanager
    def visitors_see(self, domain: str, *pages: str) -> Iterator[None]:
        """Throughout the block they get only these pages, and afterwards the last one."""
        seen, is_over = set(), threading.Event()

        def visit() -> None:
            while not is_over.wait(0.05):
                seen.add(self.page(domain))

        visitor = threading.Thread(target=visit)
        visitor.start()
        try:
            yield
        finally:
            is_over.set()
            visitor.join()
        self.assertEqual(seen, set(pages))
        self.assertEqual(self.page(domain), pages[-1])


class DomainTest(OutcomeCase):
    def test_only_a_version_that_visitors_reach_gets_the_domain(self) -> None:
        self.deploy("a", {"a": server("one", "3000", "a.test", 3000)})
        with self.visitors_see("a.test", "one"):
            said = self.deploy("a", {"a": server("two", "127.0.0.1:3000", "a.test", 3000)}, code=1)
            self.assertRegex(said, "returns to version 1.*listen on 0.0.0.0:3000")
            self.deploy("a", {"a": server("one", "3000", "a.test", 3001)}, code=1)
            self.assertIn("port 3001 for a.test", self.stele("status", "--fleet").stdout)
            self.assertEqual(self.jobs()["a"]["version"], 1)
        with self.visitors_see("a.test", "one", "three"):
            self.deploy("a", {"a": server("three", "4000", "a.test", 4000)})

    def test_a_published_port_stays_with_the_version_that_has_it_open(self) -> None:
        def version(page: str, listen: str) -> dict[str, object]:
            return {"b": server(page, listen, "", 0, ports=["8080:3000"])}
        self.deploy("b", version("one", "3000"))
        wait_until("the agent has seen the port open", lambda: "open_ports" in self.stele(
            "get", "--prefix", f"/stele/fleet/status/{self.instances('b')[0]['host']}/b-").stdout)
        self.deploy("b", version("two", "127.0.0.1:3000"), code=1)
        self.assertEqual(self.page("any", 8080), "one")

    def test_a_backend_stays_with_the_version_that_others_can_reach(self) -> None:
        def backends(page: str, listen: str) -> dict[str, object]:
            checked = server(page, listen, "", 0)
            return {"checked": checked, "exposed": {**checked, "expose": [3000]},
                    "plain": {key: checked[key] for key in checked if key != "healthcheck"},
                    "caller": {**checked, "command": ["sh", "-c", f"sleep 600; : {page}"]}}

        def pages() -> list[str]:
            return self.shell("caller", "for name in checked exposed plain; do "
                              "wget -qO- http://$name:3000/; done").split()

        self.deploy("j", backends("one", "3000"))
        wait_until("the agents have seen the ports open", lambda: len(re.findall(
            r"/(checked|exposed|plain)-.*\n.*open_ports",
            self.stele("get", "--prefix", "/stele/fleet/status/").stdout)) == 3)
        self.deploy("j", backends("two", "3000"))
        self.assertEqual(pages(), ["two"] * 3)
        self.deploy("j", backends("three", "127.0.0.1:3000"), code=1)
        self.assertEqual({self.jobs()[name]["version"] for name in backends("", "")}, {2})
        self.assertEqual(pages(), ["two"] * 3)
        for name in "checked", "exposed", "plain":
            one = {**backends("two", "3000"), name: backends("three", "127.0.0.1:3000")[name]}
            self.assertIn(f"{name} returns to version 2", self.deploy("j", one, code=1))

    def test_the_rollback_of_a_failed_migration_does_not_release_the_new_code(self) -> None:
        def release(page: str, command: str) -> dict[str, object]:
            order = {"migrate": {"condition": "service_completed_successfully"}}
            return {"k": server(page, "80", "k.test", 80, depends_on=order),
                    "migrate": {"image": fleet_lab.IMAGE, "command": [command]}}
        self.deploy("k", release("one", "true"))
        with self.visitors_see("k.test", "one"):
            self.deploy("k", release("two", "false"), code=1)
            self.fleet("rollback", "migrate")
            self.fleet("restart", "k")

    def test_a_new_worker_that_exits_after_a_moment_fails(self) -> None:
        worker = {"image": fleet_lab.IMAGE, "command": ["sh", "-c", "sleep 2; exit 1"]}
        self.assertIn("exited with code 1", self.deploy("l", {"l": worker}, code=1))
        self.fleet("stop", "l")

    def test_a_renamed_service_serves_until_its_successor_does(self) -> None:
        self.deploy("c", {"old": server("old", "80", "c.test", 80)})
        with self.visitors_see("c.test", "old", "new"):
            self.deploy("c", {"new": server("bad", "81", "c.test", 80)}, "--prune", code=1)
            self.deploy("c", {"new": server("new", "80", "c.test", 80)}, "--prune")
        self.assertNotIn("old", self.jobs())

    def test_a_service_keeps_a_domain_until_its_next_holder_serves_it(self) -> None:
        self.deploy("h", {"rear": server("rear", "80", "h.test", 80)})
        rear = {"rear": server("rear", "80", "", 0)}
        with self.visitors_see("h.test", "rear", "front"):
            self.deploy("h", {**rear, "front": server("bad", "81", "h.test", 80)}, code=1)
            self.deploy("h", {**rear, "front": server("front", "80", "h.test", 80)})

    def test_a_job_of_another_project_is_not_taken_for_this_directorys(self) -> None:
        for project in "live", "staging":
            self.deploy(project, {"i": {"image": fleet_lab.IMAGE, **QUICK}})
        self.write("staging/compose.yaml", "services: {i: {image: a}}")
        with contextlib.chdir(self.lab.directory / "staging"):
            self.assertIn("runs as staging-i",
                          self.stele("fleet", "scale", "i", "1", code=1).stderr)
            self.assertNotIn("runs as", self.stele("fleet", "scale", "staging-i", "1").stderr)


class BuildTest(OutcomeCase):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.build = ["--build", f"--builder={Workshop(cls.lab).builder}"]

    def test_an_image_is_built_after_those_that_it_uses(self) -> None:
        self.write("d/base/Dockerfile", f"FROM {fleet_lab.IMAGE}\nCOPY lib /lib.txt\n")
        self.write("d/named/Dockerfile", "FROM d-base\nENV A=1\n")
        self.write("d/linked/Dockerfile", "FROM parent\nENV B=1\n")
        linked = {"context": "linked", "additional_contexts": {"parent": "service:base"}}
        for text in "first", "second":
            self.write("d/base/lib", text)
            self.deploy("d", {"named": {"build": "named", **QUICK},
                              "linked": {"build": linked, **QUICK},
                              "base": {"build": "base", "scale": 0}}, *self.build)
            for job in "named", "linked":
                self.assertEqual(self.shell(job, "cat /lib.txt"), text)

    def test_a_mounted_folder_does_not_hide_new_code(self) -> None:
        self.write("e/Dockerfile", f"FROM {fleet_lab.IMAGE}\nCOPY src /src\n")
        services = {"e": {"build": ".", "volumes": ["./src:/src", "./data:/data"], **QUICK}}
        self.write("e/src/large", "x" * 300_000)
        flags = [*self.build, "--keep-imported"]
        for _ in range(2):  # neither new data nor a new checkout of the same code is an obstacle
            self.write("e/src/main.py", "first")
            self.write("e/data/rows", os.urandom(150_000).hex())
            self.deploy("e", services, *flags)
        self.assertIn("/data has changed", self.deploy("e", services, *self.build, code=1))
        self.write("e/src/main.py", "second")
        advice = self.deploy("e", services, *flags, code=1).rpartition("stele fleet ")[2]
        self.fleet(*advice.split())
        self.deploy("e", services, *flags)
        self.assertEqual(self.shell("e", "cat /src/main.py"), "second")

    def test_a_volume_does_not_hide_new_code(self) -> None:
        def build(text: str, code: int = 0, more: str = "VOLUME /own") -> str:
            self.write("g/www/index.html", text)
            self.write("g/Dockerfile", f"FROM {fleet_lab.IMAGE}\n" + "".join(
                f"COPY www /{name}\n" for name in ("named", "unnamed", "own", "copied", "source"))
                + f"COPY www/index.html /data/seed\n{more}")
            return self.deploy("g", {"g": {
                "build": ".", "command": ["sh", "-c", "cp /source/* /copied; sleep 600"], **QUICK,
                "volumes": ["a:/named", "/unnamed", "b:/copied", "c:/data"]}},
                *self.build, code=code)

        self.assertNotIn("hides", build("first"))
        for _ in range(2):
            said = build("second", code=1)
            self.assertCountEqual(re.findall(r"new build.* /(\w+)/", said),
                                  ["named", "unnamed", "own"])
        self.assertRegex(said, "Warning.*/data/seed")
        self.fleet("volumes", "move", "g/a", "--to", next(
            host.name for host in self.hosts if host.name != self.instances("g")[0]["host"]))
        said = build("second", code=1, more="")
        self.assertNotIn("/own/", said)
        for advice in dict.fromkeys(re.findall(r"stele fleet ([^&\n]+)", said)):
            self.fleet(*advice.split())
        build("second", more="")
        self.assertEqual(self.shell("g", "cat /named/* /unnamed/* /own/* /copied/* /data/*"),
                         "second" * 4 + "first")


class UpgradeTest(OutcomeCase):
    @classmethod
    def prepare_store(cls) -> None:
        if not (RELEASE / "stele-agent").exists():
            raise unittest.SkipTest("release 0.4.0 is not built; ./dev test --long builds it")
        super().prepare_store()
        cls.lab.programs = RELEASE

    def test_agents_of_release_0_4_are_replaced_under_visitors(self) -> None:
        services = {"f": server("one", "3000", "f.test", 3000, scale=2),
                    "db": {"image": fleet_lab.IMAGE, "volumes": ["data:/d"]}}
        programs, type(self).programs = self.programs, RELEASE
        self.deploy("f", services)
        self.shell("db", "echo rows >/d/f")
        self.fleet("volumes", "backup", "f/data")
        self.lab.programs = type(self).programs = programs
        before = self.containers()
        with self.visitors_see("f.test", "one"):
            for host in reversed(self.hosts):
                host.agent.end(signal.SIGTERM)
                host.start_agent()
                self.wait_for_hosts()
            self.assertEqual(self.deploy("f", services).count("unchanged"), 2)
            self.assertEqual(self.containers(), before)
            self.deploy("f", {**services, "f": server("two", "81", "f.test", 80)}, code=1)
        self.shell("db", "rm /d/f")
        self.fleet("volumes", "restore", "f", "--yes")
        self.assertEqual(self.shell("db", "cat /d/f"), "rows\n")


if __name__ == "__main__":
    main()
