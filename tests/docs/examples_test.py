"""The Python or Go programs of docs/clients.md do their three jobs.

usage: examples_test.py [--go DIRECTORY] --server STELED

With --go, it builds the Go programs in DIRECTORY against Debian's client. Ends with 77 where the
language's client is not installed.
"""

import importlib.util
import pathlib
import re
import shutil
import signal
import subprocess
import sys

from command_case import SERVER
from delivery_case import PATIENCE_S, DeliveryCase, main
from etcdctl_cluster import dying_with_parent
from secure_members import SecureTest, variables_in
from waiting import eventually

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests/process/clients"))
import go_clientv3_test as go  # noqa: E402

PROGRAMS = ("reloading_config", "leader_election", "service_discovery")


def build_go(directory: pathlib.Path, name: str) -> str:
    """Debian 12 has the client of etcd 3.4, which differs here only in its import path."""
    source = directory / "source" / name
    source.mkdir(parents=True, exist_ok=True)
    text = (ROOT / "examples/go" / name / "main.go").read_text()
    (source / "main.go").write_text(text.replace("etcd/client/v3", "etcd/clientv3"))
    return str(go.build(directory, source))


def find_commands() -> dict[str, list[str]]:
    if sys.argv[1] == "--go":
        if shutil.which("go") and go.CLIENT.is_dir():
            return {name: [build_go(pathlib.Path(sys.argv[2]), name)] for name in PROGRAMS}
    elif importlib.util.find_spec("etcd3"):
        return {name: [sys.executable, "-B", f"{ROOT}/examples/python/{name}.py"]
                for name in PROGRAMS}
    print("skipped: the client is missing; run ./dev test --long clients")
    sys.exit(77)


class ExamplesTest(DeliveryCase):
    commands: dict[str, list[str]]

    def example(self, name: str, *words: str) -> subprocess.Popen[bytes]:
        # A test that runs in the background may have inherited an ignored SIGINT.
        command = ["env", "--default-signal=INT", *self.commands[name], self.cluster[0].address]
        with open(self.directory / "log", "ab") as log:
            process = subprocess.Popen(dying_with_parent([*command, *words]),
                                       stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def interrupt(self, process: subprocess.Popen[bytes]) -> None:
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(PATIENCE_S), 0, self.read("log"))

    def test_configuration_follows_changes_across_a_restart(self) -> None:
        self.put("config/web/pool", "20")
        self.example("reloading_config", "config/web/")
        self.wait_for("settings: pool=20\n")
        self.put("config/web/log-level", "debug")
        self.wait_for("settings: log-level=debug pool=20\n")
        self.cluster[0].end()
        self.start_store()
        self.stele("del", "config/web/pool")
        self.wait_for("settings: log-level=debug\n")

    def test_candidates_lead_in_turn_and_a_deposed_leader_stops(self) -> None:
        first = self.example("leader_election", "elections/scheduler", "a")
        self.wait_for("a leads")
        second = self.example("leader_election", "elections/scheduler", "b")
        self.eventually(lambda: len(self.values("elections/")) == 2)
        self.stele("lock", "elections/scheduler", "--nonblock", "--", "true", code=1)
        self.assertNotIn("b leads", self.read("log"))
        self.interrupt(first)
        self.eventually(lambda: b"b" in self.values("scheduler/").values())
        self.stele("del", "--prefix", "elections/")
        self.assertEqual(second.wait(PATIENCE_S), 1)
        self.wait_for("the leadership is lost")

    def test_instances_come_and_go(self) -> None:
        self.put("/skydns/internal/fleet/web/bad", "{")
        self.follow("service", "register", "web", "10.0.0.8:80")
        instance = self.example("service_discovery", "register", "web", "a", "10.0.0.7:80")
        self.wait_for("registered a")
        self.example("service_discovery", "watch", "web")
        self.wait_for("instances: 10-0-0-8-80=10.0.0.8:80 a=10.0.0.7:80\n")
        self.interrupt(instance)
        self.eventually(lambda: self.read("log").endswith("instances: 10-0-0-8-80=10.0.0.8:80\n"))


class SecureExamplesTest(SecureTest):
    server = SERVER

    def test_an_instance_follows_drains_and_outlives_its_lease(self) -> None:
        self.init()
        process = self.enterContext(subprocess.Popen(
            dying_with_parent([*ExamplesTest.commands["service_discovery"],
                               f"https://{self.first.address}", "register", "web", "a",
                               "10.0.0.7:80"]),
            env=variables_in(self.first.root_files), stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.kill)

        def is_listed() -> bool:
            return "10.0.0.7:80" in self.stele("service", "list")

        eventually(is_listed)
        self.stele("lease", "revoke", self.stele("lease", "list").split()[-1])
        eventually(is_listed)
        self.stele("service", "drain", "web", "a", "--allow-outage")
        eventually(lambda: re.search(r'"drained": ?true', self.stele("get", "--prefix", "/stele/")))
        self.assertFalse(is_listed())
        self.stele("service", "undrain", "web", "a")
        process.terminate()
        self.assertEqual(process.wait(PATIENCE_S), 0)
        self.assertIn("stopped", self.stele("service", "list", "--all"))


if __name__ == "__main__":
    ExamplesTest.commands = find_commands()
    main()
