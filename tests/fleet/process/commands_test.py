"""The fleet's commands and the agent's flags, without an engine. usage: --server STELED"""

import contextlib
import json
import os
import pathlib
import re
import subprocess
import sys
import time
import unittest
import unittest.mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "process/harness/python"))

from etcdctl_cluster import dying_with_parent  # noqa: E402
from members import MembersTest  # noqa: E402


class CommandsTest(MembersTest):
    def setUp(self):
        super().setUp()
        (self.member,) = self.bootstrap(1)

    def fleet(self, *words, code=0):
        done = self.stele(f"--endpoints={self.member.address}", "fleet", *words)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def put(self, key, value):
        self.assertEqual(self.stele(f"--endpoints={self.member.address}", "put", key, value).stdout,
                         "OK\n")

    def agent_words(self, *flags):
        return [pathlib.Path(self.server).parent / "stele-agent", "--name=h1",
                "--address=127.0.0.1", f"--endpoints={self.member.address}",
                f"--engine=unix://{self.root}/no.sock", f"--state-dir={self.root}/agent",
                "--dns-listen=off", "--http-listen=off", *flags]

    def test_a_jobs_life(self):
        run = ["run", "web", "--image=nginx", "--count=2", "--detach"]
        self.assertEqual(self.fleet(*run, "--dry-run"),
                         "web created: version 1, count 2 (dry run)\n")
        self.assertEqual(self.fleet("ps", "-w", "json"), '{"jobs":[]}\n')
        self.fleet(*run)
        self.assertIn("2 cannot be placed: no host is up", self.fleet("ps"))
        self.assertIn("no previous version", self.fleet("rollback", "web", code=1))
        self.assertEqual(self.fleet(*run, "-e", "PASSWORD=secret", "--memory=64m"),
                         "web updated: version 2, count 2; changed environment, limits\n")
        self.assertIn("version 1", self.fleet("rollback", "web", "--detach"))
        self.assertIn("count 2 (8 until ", self.fleet("scale", "web", "8", "--for=30m", "--detach"))
        (job,) = json.loads(self.fleet("ps", "web", "-w", "json"))["jobs"]
        self.assertEqual((job["wanted"], job["unplaced"]["count"], job["version"]), (8, 8, 1))
        self.assertIn("--timeout is over", self.fleet("restart", "web", "--timeout=300ms", code=1))
        self.assertEqual(self.fleet("stop", "web"), "web: stopped\n")
        for command in ("stop", "ps", "logs", "rollback"):
            self.assertIn('there is no job "web"', self.fleet(command, "web", code=1))
        self.assertIn('there is no host "h9"', self.fleet("drain", "h9", code=1))

    def apply(self, project, image):
        """Stores a project with the service `web`, and returns its directory."""
        directory = self.root / project
        directory.mkdir(exist_ok=True)
        (directory / "compose.yaml").write_text(f"services: {{web: {{image: {image}}}}}")
        self.fleet("apply", "-f", str(directory / "compose.yaml"), "--detach")
        return directory

    def add_role_for(self, job):
        for line in ["user add root:p", "user grant-role root root", "user add ci:p", "role add ci",
                     f"role grant-permission ci readwrite /stele/fleet/jobs/{job}",
                     "user grant-role ci ci", "auth enable"]:
            done = self.stele(f"--endpoints={self.member.address}", *line.split())
            self.assertEqual(done.returncode, 0, done.stderr)

    def test_a_role_for_one_job_rolls_it_back(self):
        self.apply("shop", "a")
        self.apply("shop", "b")
        self.add_role_for("web")
        self.assertIn("version 1", self.fleet("rollback", "web", "--detach", "--user=ci:p"))

    def test_a_role_for_one_job_does_not_roll_a_migration_back(self):
        path = self.root / "compose.yaml"
        for image in "a", "b":
            path.write_text(json.dumps({"services": {"schema": {"image": image}, "web": {
                "image": image,
                "depends_on": {"schema": {"condition": "service_completed_successfully"}}}}}))
            self.fleet("apply", "-f", path, "--detach")
        self.add_role_for("schema")
        self.assertIn("read --prefix /stele/fleet/",
                      self.fleet("rollback", "schema", "--detach", "--user=ci:p", code=1))

    def test_a_rollback_takes_no_port_from_another_job(self):
        for job, *flags in ["a", "--port=80:80"], ["a"], ["b", "--port=80:80"]:
            self.fleet("run", job, "--image=a", "--network=n", "--detach", *flags)
        self.assertIn("b now has a domain or a port",
                      self.fleet("rollback", "a", "--detach", code=1))

    def test_a_duration_does_not_end_a_service(self):
        self.apply("shop", "a")
        self.assertIn("another name",
                      self.fleet("run", "web", "--image=a", "--for=1s", "--detach", code=1))

    def test_an_override_file_must_be_chosen_or_left_out(self):
        with contextlib.chdir(self.apply("shop", "a")):
            pathlib.Path("compose.override.yaml").write_text("services: {web: {image: b}}")
            self.assertIn("-f compose.yaml -f compose.override.yaml",
                          self.fleet("apply", "--detach", code=128))
            self.assertIn("unchanged", self.fleet("apply", "--detach", "-f", "compose.yaml"))

    def test_only_apply_needs_the_variables_of_a_file(self):
        self.apply("live", "a")
        with unittest.mock.patch.dict(os.environ, TAG="1"):
            directory = self.apply("staging", "'a:1${TAG}'")
        with contextlib.chdir(directory):
            self.assertIn("${TAG:-}", self.fleet("apply", "--detach", code=3))
            self.assertIn("runs as staging-web", self.fleet("stop", "web", code=1))
            self.assertIn("staging-web stopped", self.fleet("down"))

    def test_a_large_path_that_has_changed_is_not_passed_over(self):
        (self.root / "site").mkdir()
        (self.root / "site/large").write_text("x" * 300_000)
        path = self.root / "compose.yaml"
        path.write_text("name: shop\nservices: {web: {image: a, volumes: ['./site:/site']}}")
        apply = ["apply", "-f", path, "--dry-run"]
        (name,) = re.findall(r'"volume":"(.*?)"', self.fleet(*apply, "-w", "json"))
        self.put(f"/stele/fleet/hosts/h1/volumes/{name}",
                 json.dumps({"format": 1, "project": "shop", "source_digest": "ab" * 32}))
        self.assertIn("--keep-imported", self.fleet(*apply, code=1))
        self.fleet(*apply, "--keep-imported")

    def test_a_tag_that_cannot_be_checked_fails_but_holds_nothing_back(self):
        path = self.root / "compose.yaml"
        services = {"web": {"image": "a", "pull_policy": "always"}}
        path.write_text(json.dumps({"services": services}))
        self.fleet("apply", "-f", path, "--detach")
        key = "/stele/fleet/jobs/web"
        job = json.loads(self.stele(f"--endpoints={self.member.address}", "get", key,
                                    "--print-value-only").stdout)
        job["current"]["images"] = {"amd64": "a@sha256:" + "ab" * 32}
        self.put(key, json.dumps(job))
        path.write_text(json.dumps({"services": {**services, "more": {"image": "a"}}}))
        said = self.fleet("apply", "-f", path, "--detach", code=1)
        self.assertIn("more created", said)
        self.assertIn("stele fleet restart web", said)

    def test_an_unchanged_job_that_keeps_crashing_is_no_success(self):
        self.fleet("run", "web", "--image=a", "--detach")
        key = "/stele/fleet/jobs/web"
        job = json.loads(self.stele(f"--endpoints={self.member.address}", "get", key,
                                    "--print-value-only").stdout)
        self.put(key, json.dumps({**job, "rollout": "complete"}))
        for key, fields in {
                "hosts/h1/agent": {"address": "127.0.0.1", "reads_format": 3,
                                   "subnet": "10.200.1.0/24"},
                "hosts/h1/instances/web-1-a": {"job": "web", "slot": 1, "version": 1,
                                               "container": job["current"]["spec"]["container"]},
                "status/h1/web-1-a": {"state": "ready", "stable": True, "crashes": 3}}.items():
            self.put("/stele/fleet/" + key, json.dumps({"format": job["format"], **fields}))
        self.assertIn("Error: web keeps crashing",
                      self.fleet("scale", "web", "1", "--timeout=20s", code=1))

    def test_no_flag_is_ignored(self):
        for line, text in [
                ("run a --image=a --for=", "--for is empty"),
                ("run a --image=a --schedule=@daily --restart=always", "on-failure or no"),
                ("run a --image=a -p80 --health-http=/ --health-cmd=b", "one check"),
                ("run a --image=a --host-network --port=8080:80", "give --port 80"),
                ("down --project-name=", "--project-name is empty"),
                ("volumes move a --from=b --host=c --to=d", "give one of them")]:
            self.assertIn(text, self.fleet(*line.split(), code=128))
        for command in "down", "rollback":
            self.assertNotIn("--profile", self.fleet(command, "--help"))
        self.assertIn("set-max 2", self.fleet("update", "start", "--bundle=http://127.0.0.1:1/a",
                                              "--version=2", "--max-unavailable=2", code=1))
        self.assertEqual(self.member.count("/stele/fleet"), 0)

    def test_following_logs_ends_with_its_ticket(self):
        self.fleet("run", "web", "--image=a", "--detach")
        at = f"--endpoints={self.member.address}"
        logs = self.enterContext(subprocess.Popen(
            [pathlib.Path(self.server).parent / "stele", at, "fleet", "logs", "-f", "web"],
            stderr=subprocess.PIPE, text=True))
        self.addCleanup(logs.kill)
        self.member.wait_until("it has a ticket",
                               lambda: self.member.count("/stele/fleet/log-tickets"))
        self.stele(at, "lease", "revoke", self.stele(at, "lease", "list").stdout.split()[-1])
        self.assertEqual(logs.wait(60), 1)
        self.assertIn("run the command again", logs.stderr.read())

    def test_a_services_name_does_no_harm_in_another_project(self):
        self.apply("live", "a")
        with contextlib.chdir(self.apply("staging", "a")):
            for line in ["exec web -- true", "stop web", "scale web 0", "rollback web",
                         "run web --image=b", "scale web 2 --detach", "restart web --detach",
                         "logs web"]:
                self.assertIn("runs as staging-web", self.fleet(*line.split(), code=1))
            with unittest.mock.patch.dict(os.environ, COMPOSE_PROJECT_NAME="live"):
                self.fleet("stop", "web")

    def test_an_operator_chooses_between_copies_of_volumes(self):
        def states():
            listed = json.loads(self.fleet("volumes", "-w", "json"))["volumes"]
            return [(each["name"][-1], each["host"], each["state"]) for each in listed]

        self.fleet("run", "db", "--image=a", "--volume=a:/a", "--volume=b:/b", "--detach")
        both = ["stele.db.a", "stele.db.b"]
        for name in both:
            for host, released in [("old", True), ("new", False)]:
                self.put(f"/stele/fleet/hosts/{host}/volumes/{name}",
                         json.dumps({"format": 1, "users": ["db/1"], "released": released}))
        before = states()
        self.assertIn("choose one with --host", self.fleet("volumes", "release", *both, code=1))
        self.assertIn("add --yes", self.fleet("volumes", "use", *both, "--host=typo", code=1))
        self.assertIn("on different hosts",
                      self.fleet("volumes", "use", both[0], "--host=old", code=1))
        self.assertIn("stop its job first",
                      self.fleet("volumes", "rm", both[0], "--host=new", "--yes", code=1))
        self.assertEqual(states(), before)
        self.assertIn("stays chosen", self.fleet("volumes", "use", *both, "--host=old", code=1))
        self.assertIn("on old: down", self.fleet("ps"))
        self.assertIn("Its files stay", self.fleet("volumes", "rm", both[0], "--host=new", "--yes"))
        self.fleet("volumes", "release", both[0])
        self.assertEqual(states(), [("a", "old", "released"), ("b", "new", "released"),
                                    ("b", "old", "host-down")])

    def test_bad_input_is_refused_and_writes_nothing(self):
        for words, text in [
                (["web"], "give a name and an image"),
                (["web", "nginx"], "give the image with --image"),
                (["../x", "--image=a"], "lower-case letters"),
                (["web", "--image=dir:/etc"], "is not a reference"),
                (["web", "--image=a", "--memory=64"], "a number without a unit is bytes"),
                (["web", "--image=a", "--for=2"], "a duration with a unit"),
                (["web", "--image=a", "--count=100001"], "is not a count"),
                (["web", "--image=a", "--port=70000"], "is not a port"),
                (["web", "--image=a", "--volume=./a:/a"], "give an absolute path"),
                (["web", "--image=a", "--restart=often"], "always, on-failure or no")]:
            self.assertIn(text, self.fleet("run", *words, code=128))
        path = self.root / "compose.yaml"
        path.write_text("services:\n  a:\n    image: a\n  b:\n    image: b\n    isolation: x\n")
        self.assertIn(f"{path}:6: ", self.fleet("apply", "-f", path, code=3))
        self.assertEqual(self.member.count("/stele/fleet"), 0)

    def test_a_malformed_record_is_reported_as_text_and_skipped(self):
        self.fleet("run", "good", "--image=a", "--detach")
        self.put("/stele/fleet/jobs/bad\x1b[2J", "{")
        self.put("/stele/fleet/jobs/newer", '{"format":4}')
        output = self.fleet("ps")
        self.assertNotIn("\x1b", output)
        self.assertIn('malformed record "/stele/fleet/jobs/bad\\x1b[2J": not a JSON', output)
        self.assertRegex(output, r"good +starting")
        self.assertIn("upgrade the program", self.fleet("run", "newer", "--image=a", code=1))
        self.fleet("stop", "newer")

    def test_etcdctls_abbreviations_keep_their_meaning(self):
        self.assertIn("snapshot save", self.stele("s", "--help").stdout)
        self.assertIn("role add", self.stele("r", "--help").stdout)

    def test_an_agent_without_an_engine_says_so(self):
        agent = subprocess.Popen(
            dying_with_parent(self.agent_words("--label=zone=a", "--memory=2g")),
            stderr=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)
        self.member.wait_until("the agent reported", lambda: "unavailable" in self.fleet("hosts"))
        (host,) = json.loads(self.fleet("hosts", "-w", "json"))["hosts"]
        self.assertEqual((host["labels"], host["memory_bytes"]), ({"zone": "a"}, 2 << 30))
        self.assertIn("no.sock does not answer", host["problem"])
        second = subprocess.run(self.agent_words(), capture_output=True, text=True, timeout=60,
                                check=False)
        self.assertIn("another stele-agent uses", second.stderr)
        agent.terminate()
        self.assertEqual(agent.wait(60), 0)

    def test_the_agent_refuses_bad_flags(self):
        for flag in ["--address=host", "--label=zone", "--engine=tcp://127.0.0.1:1", "--ttl=1s",
                     "--dns-listen=127.0.0.1:x", "--allow-mount=data", "--memory=much"]:
            done = subprocess.run(self.agent_words(flag), capture_output=True, text=True,
                                  timeout=60, check=False)
            self.assertEqual(done.returncode, 2, flag)
            self.assertIn(flag.split("=")[0] + ": ", done.stderr)


class FenceTest(MembersTest):
    def start(self, seconds, script):
        self.deadline = self.root / "deadline"
        self.extend(seconds)
        return subprocess.Popen(
            [pathlib.Path(self.server).parent / "stele-fence", self.deadline, "sh", "-c", script],
            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)

    def extend(self, seconds):
        deadline = time.clock_gettime(time.CLOCK_BOOTTIME) + seconds
        (self.root / "new").write_text(f"{int(1000 * deadline)}\n")
        (self.root / "new").rename(self.deadline)

    def test_the_exit_code_and_signals_pass_through(self):
        with self.start(600, "trap 'exit 7' TERM; echo; while :; do sleep 0.05; done") as fence:
            fence.stdout.readline()
            fence.terminate()
            self.assertEqual(fence.wait(60), 7)

    def test_nothing_starts_too_late(self):
        with self.start(1, "echo started") as fence:
            self.assertEqual((fence.stdout.read(), fence.wait(60)), (b"", 199))

    def test_an_orderly_exit_at_the_deadline_is_not_taken_for_success(self):
        with self.start(600, "trap 'exit 0' TERM; echo; while :; do sleep 0.05; done") as fence:
            fence.stdout.readline()
            self.extend(2)
            self.assertEqual(fence.wait(60), 199)


if __name__ == "__main__":
    MembersTest.server = str(pathlib.Path(sys.argv[2]).resolve())
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
