"""Two teams run examples/service on one secure cluster. usage: --server STELED"""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import urllib.request

from command_case import SERVER, main
from etcdctl_cluster import PATIENCE_S, dying_with_parent, free_ports
from secure_members import Repeater, SecureTest, plain_environment, variables_in
from waiting import eventually

EXAMPLE = pathlib.Path(__file__).resolve().parents[3] / "examples/service"
TEAMS = ("shop", "shop2")  # one name begins with the other


def greeting_at(address):
    with urllib.request.urlopen(f"http://{address}/", timeout=PATIENCE_S) as reply:
        return reply.read().decode().strip()


class TwoTeamsTest(SecureTest):
    server = SERVER.resolve()

    def launch(self, team, *command):
        with open(self.root / f"{team}.log", "ab") as log:
            process = subprocess.Popen(
                dying_with_parent(command), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                env={**plain_environment(), **variables_in(self.root / team)})
        self.addCleanup(process.wait, PATIENCE_S)
        self.addCleanup(process.terminate)
        return process

    def start_replica(self, team, address):
        self.replicas[team][address] = self.launch(team, EXAMPLE / "run", team, address)

    def log(self, team):
        return (self.root / f"{team}.log").read_text()

    def wait(self, team, condition):
        eventually(condition, lambda: self.log(team)[-4000:], 3 * PATIENCE_S, 0.5)

    def reports(self, team):
        """The fencing token and the address of each run of the leader's job."""
        return [(int(token), address)
                for token, address in re.findall(r"report (\d+) from ([\d.:]+)", self.log(team))]

    def addresses(self, team):
        listed = json.loads(self.stele("service", "list", team, "-wjson", files=self.root / team))
        return [f"{each['host']}:{each['port']}" for each in listed]

    def apply(self, team, text, *flags, code=0):
        (self.root / "change.yaml").write_text(text)
        self.stele("apply", "-f", "change.yaml", f"--prefix=/{team}/config/", *flags,
                   files=self.root / f"{team}-deployer", code=code)

    def wait_until_whole(self):
        for team in TEAMS:
            self.wait(team, lambda: set(self.addresses(team)) == set(self.replicas[team]))
            self.wait(team, lambda: "2 of 2" in self.stele("rollout", "status", team))
            before = len(self.reports(team))
            self.wait(team, lambda: len(self.reports(team)) > before)

    def deploy(self, word):
        for team in TEAMS:
            self.apply(team, f"greeting: {team} {word}", f"--rollout={team}")
            self.assertEqual(set(map(greeting_at, self.replicas[team])), {f"{team} {word}"})

    def request(self, number):
        """Finds an instance in the store and calls it. Returns the failure, if there is one."""
        team = TEAMS[number % 2]
        try:
            addresses = self.addresses(team)
            self.assertEqual(greeting_at(addresses[number // 2 % len(addresses)]).split()[0], team)
        except (AssertionError, OSError, ZeroDivisionError) as error:
            return repr(error)
        return None

    @contextlib.contextmanager
    def planned(self, step):
        with Repeater(self.request, pause=0.1) as client:
            yield
            self.wait_until_whole()
        self.assertEqual(list(filter(None, client.results)), [], step)
        print(f"{step}: {len(client.results)} requests", flush=True)

    def expect_isolation(self):
        for team, other in TEAMS, TEAMS[::-1]:
            for prefix in (f"/{other}/config/", f"/{other}/leader/", f"/stele/rollouts/{other}/",
                           f"/skydns/internal/fleet/{other}/"):
                key = self.stele("get", "--prefix", prefix, "--keys-only").split()[0]
                for user in team, f"{team}-deployer":
                    self.assertIn("denied", self.stele("get", key, files=self.root / user, code=1))

    def restore(self, members, archive, revision):
        self.stele("backup", "now")
        for member in members:
            member.wipe()
        self.stele("snapshot", "restore", *archive, f"--to={revision}",
                   f"--data-dir={self.first.data_dir}", files=self.root / TEAMS[0])
        self.first.start().ready()
        self.stele("backup", "enable", *archive, "--take-over")
        for member in members[1:]:
            member.start(f"--join-token-file={self.invite()}").ready()

    def revision(self):
        return json.loads(self.stele("get", "none", "-wjson"))["header"]["revision"]

    def test_both_outlast_changes_maintenance_kills_and_a_restore(self):
        os.environ["PATH"] = f"{self.server.parent}:{os.environ['PATH']}"
        members = self.cluster(3)
        (self.root / "key").write_text(os.urandom(32).hex())
        (self.root / "archive").mkdir()
        archive = [f"file://{self.root}/archive", f"--key-file={self.root}/key"]
        self.stele("backup", "enable", *archive, "--interval=1s", "--same-disk")
        self.replicas = {team: {} for team in TEAMS}
        for team in TEAMS:
            self.run_client(EXAMPLE / "grant", team).check_returncode()
            self.apply(team, (EXAMPLE / "config.yaml").read_text().replace("hello", team))
            for user in team, f"{team}-deployer":
                self.launch(team, "stele", "cert", "renew", "--watch", self.root / user)
            for port in free_ports(2):
                self.start_replica(team, f"127.0.0.1:{port}")
        self.wait_until_whole()
        self.expect_isolation()

        with self.planned("a good and a bad change"):
            self.deploy("first")
            self.apply(TEAMS[0], "drain-seconds: two", f"--rollout={TEAMS[0]}", code=1)
            self.apply(TEAMS[0], "drain-seconds: 2", f"--rollout={TEAMS[0]}")
        leaders = [self.reports(team)[-1] for team in TEAMS]
        with self.planned("a compaction and a rolling restart"):
            self.stele("compaction", self.revision(), "--physical")
            for member in members:
                member.restart()
        with self.planned("a CA rotation"):
            self.stele("cert", "rotate-ca")
        self.assertEqual([self.reports(team)[-1] for team in TEAMS], leaders)

        self.stele("put", "rotated", "")
        before_kills = self.revision()
        members[1].end()
        for team, (_, address) in zip(TEAMS, leaders):
            self.replicas[team][address].kill()
            self.replicas[team][address].wait()
            self.start_replica(team, address)
        members[1].start().ready()
        for team in TEAMS:
            self.wait(team, lambda: "stele: replacing" in self.log(team))
        self.wait_until_whole()
        self.deploy("second")

        self.restore(members, archive, before_kills)
        for team in TEAMS:
            self.wait(team, lambda: self.log(team).count("stele: replacing") == 2)
        self.wait_until_whole()
        with self.planned("a change after the restore"):
            self.deploy("third")
        self.expect_isolation()
        for team in TEAMS:
            self.assertEqual(self.reports(team), sorted(self.reports(team)))


if __name__ == "__main__":
    main()
