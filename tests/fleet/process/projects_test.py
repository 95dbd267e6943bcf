"""What Compose files and operators ask for, with real containers on one host."""

import base64
import hashlib
import json
import os
import pathlib
import pty
import subprocess
import tempfile
import textwrap

from lab_case import STORE, LabCase, fleet_lab, main
from registry import Registry

import example_images  # isort: skip

wait_until = fleet_lab.wait_until
FILES = tempfile.TemporaryDirectory()
KEY = pathlib.Path(FILES.name, "key")
AUTH = pathlib.Path(FILES.name, "auth.json")
REGISTRY = f"{fleet_lab.CALLER_ADDRESS}:5000"
BASE = "image: localhost/hello:1, stop_grace_period: 0s, deploy: {update_config: {monitor: 0s}}"


class ProjectsTest(LabCase):
    host_flags = [[f"--secret-key={KEY}", f"--auth-file={AUTH}", "--log-size=1m"]]

    @classmethod
    def prepare_store(cls):
        KEY.write_text(os.urandom(32).hex() + "\n")
        AUTH.write_text('{"auths": {}}')

    def save(self, name, text):
        path = pathlib.Path(FILES.name, self._testMethodName[5:].replace("_", ""), name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(textwrap.dedent(text).replace("BASE", BASE))
        return path

    def apply(self, text, *flags, code=0):
        file = self.save("compose.yaml", text)
        return self.stele("fleet", "apply", "-f", file, *flags, code=code)

    def inside(self, job, script):
        return self.stele("fleet", "exec", job, "--", "sh", "-c", script).stdout

    def volumes(self, *jobs):
        listed = json.loads(self.stele("fleet", "volumes", "-w", "json").stdout)["volumes"]
        return [each for each in listed if not jobs or set(jobs) & set(each["jobs"])]

    def test_a_secret_is_only_in_memory_also_after_a_reboot(self):
        self.save("password", "correct horse")
        text = """
            services: {vault: {BASE, secrets: [{source: pw, mode: 0400, uid: "7"}]}}
            secrets: {pw: {file: ./password}}"""
        self.assertIn("--secret-key", self.apply(text, code=3).stderr)
        shown = self.apply(text, f"--secret-key={KEY}", "-w", "json").stdout
        self.assertIn("unchanged", self.apply(text, f"--secret-key={KEY}").stdout)
        look = ("cat /run/secrets/pw; stat -c ' %a %u' /run/secrets/pw; "
                "stat -f -c %T /run/secrets/pw")
        self.assertEqual(self.inside("vault", look), "correct horse 400 7\ntmpfs\n")
        host = self.hosts[0]
        host.kill()
        host.boot()
        wait_until("it runs again", lambda: host.cli("ps", "--quiet", "--filter=name=vault"))
        wait_until("it is ready", lambda: self.jobs()["vault"]["ready"])
        self.assertEqual(self.inside("vault", look), "correct horse 400 7\ntmpfs\n")
        for plain in ("correct horse", base64.b64encode(b"correct hors").decode()):
            self.assertNotIn(plain, shown)
            found = subprocess.run(["grep", "-rlF", "-D", "skip", plain, self.lab.directory],
                                   capture_output=True, text=True, check=False)
            self.assertEqual(found.stdout, "")

    def test_relative_paths_are_sent_and_written_data_stays(self):
        text = """
            services:
              writer: {BASE, volumes: ["./conf:/conf:ro", "./data:/data", /scratch]}
              reader: {BASE, volumes: ["./data:/data:ro"]}"""
        self.save("conf/a.conf", "one\n")
        self.save("data/rows", "seed\n")
        self.apply(text)
        self.inside("writer", "echo row >>/data/rows; echo kept >/scratch/x; ! touch /conf/x")
        self.save("conf/a.conf", "two\n")
        self.save("data/rows", "stale\n")
        self.apply(text)
        self.assertEqual(self.inside("writer", "cat /conf/a.conf /scratch/x"), "two\nkept\n")
        self.assertEqual(self.inside("reader", "cat /data/rows"), "seed\nrow\n")

        names = [each["name"] for each in self.volumes("writer")]
        self.assertEqual(len(names), 2)
        self.assertIn("stop its job first",
                      self.stele("fleet", "volumes", "rm", "--yes", *names, code=1).stderr)
        self.assertIn("--prune", self.apply(text[:text.index("reader")]).stderr)
        self.assertIn("reader stopped", self.apply(text[:text.index("reader")], "--prune").stdout)
        self.stele("fleet", "down", "-f", self.save("compose.yaml", text))
        self.assertIn("add --yes", self.stele("fleet", "volumes", "rm", *names, code=1).stderr)
        self.stele("fleet", "volumes", "rm", "--yes", *names)
        self.assertFalse({each["name"] for each in self.volumes()} & set(names))
        self.apply(text)
        self.assertEqual(self.inside("writer", "cat /data/rows; ls /scratch"), "stale\n")

    def test_the_images_volume_and_health_check_are_used(self):
        archive = self.lab.directory / "stateful.tar"
        example_images.write_archive(archive, [example_images.Image("localhost/stateful:1", {
            "Cmd": ["hello"], "Volumes": {"/state": {}},
            "Healthcheck": {"Test": ["CMD-SHELL", "test -e /state/up"]}}, [])])
        self.hosts[0].cli("load", "--input", str(archive))
        run = ["fleet", "run", "stateful", "--image=localhost/stateful:1", "--update-monitor=0"]
        self.stele(*run, "--detach")
        wait_until("its check has failed", lambda: "exit code 1" in str(self.instances("stateful")))
        self.inside("stateful", "touch /state/up")
        wait_until("it is ready", lambda: self.jobs()["stateful"]["state"] == "running")
        self.stele(*run, "--env=V=2")
        self.assertEqual([each["for"] for each in self.volumes("stateful")], ["/state"])
        (volume,) = self.volumes("stateful")
        self.stele("fleet", "stop", "stateful")
        self.hosts[0].cli("volume", "rm", volume["name"])
        self.assertIn("is gone from this host", self.stele(*run, code=1).stderr)

    def test_options_reach_the_container(self):
        self.apply("""
            services:
              tuned: {BASE, hostname: "n{{.Task.Slot}}", shm_size: 8m, tmpfs: "/small:size=1m",
                      ulimits: {nofile: {soft: 100, hard: 200}, nproc: 4000},
                      extra_hosts: ["far:192.0.2.1"],
                      sysctls: {net.core.somaxconn: 77}, security_opt: ["no-new-privileges:true"],
                      dns_search: example.test, group_add: ["44"], logging: {driver: json-file}}""")
        seen = self.inside("tuned", """
            hostname; cat /proc/sys/net/core/somaxconn; id -G | grep -ow 44
            awk '/open files/ {print $4, $5}' /proc/1/limits
            awk '/NoNewPrivs/ {print $2}' /proc/1/status
            df -k /dev/shm /small | awk 'NR > 1 {print $2}'; awk '/far/ {print $1}' /etc/hosts
            grep -o example.test /etc/resolv.conf""")
        self.assertEqual(seen.split(), ["n1", "77", "44", "100", "200", "1", "8192", "1024",
                                        "192.0.2.1", "example.test"])

    def test_logs_are_bounded(self):
        self.run_job("chatty", "--restart=no", "--", "sh", "-c",
                     "yes $(printf %0999d 0) | head -n 5000; echo end")
        self.assertLess(len(self.wait_for_log("chatty", "end")), 1_200_000)

    def test_a_failed_migration_stops_the_deployment_and_says_why(self):
        text = """
            services:
              schema: {BASE, command: [sh, -c, "echo step VERSION; exit CODE"]}
              front:
                {BASE, environment: {V: "VERSION"},
                 depends_on: {schema: {condition: service_completed_successfully}}}"""
        self.apply(text.replace("VERSION", "1").replace("CODE", "0"))
        failed = self.apply(text.replace("VERSION", "2").replace("CODE", "3"), code=1).stderr
        self.assertNotIn("step 2", failed)
        self.assertIn("stele fleet logs schema-1-", failed)
        self.assertIn("front: waits until schema has completed", failed)
        self.assertEqual(self.inside("front", "echo $V"), "1\n")
        self.apply(text.replace("VERSION", "3").replace("CODE", "0"))
        self.assertEqual(self.inside("front", "echo $V"), "3\n")
        (instance,) = set(word for word in failed.split() if word.startswith("schema-1-")
                          and word[-1].isalnum())
        self.assertIn("| step 2", self.logs(instance))
        self.assertRegex(self.stele("fleet", "events", "schema").stdout,
                         r"(?s)version 1 deployed.*version 1 rolled out.*"
                         r"exited: exited with code 3.*paused: version 2 failed.*version 3 rolled")

    def test_the_next_apply_starts_a_service_that_has_failed_for_good(self):
        text = """
            services:
              seed: {BASE, restart: "no", volumes: [/state],
                     command: [sh, -c, "test -e /state/x || { touch /state/x; exit 4; }"]}"""
        self.assertIn("exited with code 4", self.apply(text, code=1).stderr)
        self.apply(text)
        self.assertIn("unchanged", self.apply(text).stdout)

    def test_a_private_image_is_pinned_to_its_digest(self):
        with Registry(self.lab.image.read_bytes(), login="deployer:pass:word") as registry:
            run = ["fleet", "run", "private", f"--image={REGISTRY}/private", "--pull=always",
                   "--update-monitor=0", "--stop-grace=0s"]
            self.stele(*run, "--detach")
            wait_until("the pull is refused",
                       lambda: "--auth-file" in str(self.instances("private")))
            AUTH.write_text(json.dumps({"auths": {REGISTRY: {
                "auth": base64.b64encode(b"deployer:pass:word").decode()}}}))
            wait_until("it runs", lambda: self.jobs()["private"]["state"] == "running")
            first = registry.push("first")
            self.stele("fleet", "restart", "private")
            self.assertEqual(list(self.jobs()["private"]["digests"].values()),
                             [f"{REGISTRY}/private@{first}"])
            registry.push("second")
            self.stele("fleet", "scale", "private", "2")
            self.assertEqual(self.logs("private").count("first from"), 2)
            self.stele("fleet", "restart", "private")
            self.assertEqual(self.logs("private").count("second from"), 2)
            self.stele("fleet", "rollback", "private")
            self.assertEqual(self.logs("private").count("first from"), 2)

        # Of all that the agent has pulled, only the image in use outlives a long time.
        host = self.hosts[0]

        def images():
            return set(host.cli("images", "--all", "--quiet").split())

        pulled = host.directory / "agent/images/pulled"
        entries, before = json.loads(pulled.read_text()), images()
        self.assertEqual(len(entries), 3)
        host.agent.end()
        pulled.write_text(json.dumps([{**each, "used_at": "2020-01-01T00:00:00Z"}
                                      for each in entries]))
        host.start_agent()
        wait_until("two images are removed", lambda: len(json.loads(pulled.read_text())) == 1)
        self.assertEqual(len(before - images()), 2)
        self.wait_for_hosts()

    def test_a_scheduled_job_can_be_run_at_once(self):
        self.run_job("report", "--schedule=0 0 29 2 *", "--", "echo", "done")
        wait_until("it is planned", lambda: self.jobs()["report"]["next_run"])
        self.assertEqual(self.instances("report"), [])
        self.stele("fleet", "restart", "report")
        self.wait_for_log("report", "done")

    def test_exec_carries_bytes_exit_codes_and_a_terminal(self):
        self.run_job("shell", "--stop-grace=0s")
        command = [self.programs / "stele", f"--endpoints={STORE}", "fleet", "exec"]
        data = os.urandom(3_000_000)
        script = "cat; echo e >&2; exit 7"
        done = subprocess.run([*command, "-i", "shell", "--", "sh", "-c", script],
                              input=data, capture_output=True, timeout=60, check=False)
        self.assertEqual((done.returncode, done.stderr, hashlib.sha256(done.stdout).digest()),
                         (7, b"e\n", hashlib.sha256(data).digest()))
        self.assertNotEqual(subprocess.run([*command, "shell", "--", "none"], capture_output=True,
                                           timeout=60, check=False).returncode, 0)
        near, far = pty.openpty()
        self.addCleanup(os.close, near)
        with subprocess.Popen([*command, "-it", "shell", "--", "sh"],
                              stdin=far, stdout=far) as shell:
            os.close(far)
            seen = b""
            while b"# " not in seen:
                seen += os.read(near, 1000)
            os.write(near, b"test -t 0 && exit 5\n")
            self.assertEqual(shell.wait(60), 5)

    def test_a_ticket_runs_one_command_once(self):
        self.run_job("guarded", "--stop-grace=0s")
        body = json.dumps({"format": 1, "job": "guarded", "command": ["true"],
                           "instance": self.instances("guarded")[0]["id"]})

        def post(text):
            return fleet_lab.run(["curl", "-so", os.devnull, "-w", "%{http_code}", "--data-binary",
                                  text, "-H", "Authorization: Bearer s",
                                  f"http://{self.hosts[0].address}:2390/v1/exec"])

        name, value = (hashlib.sha256(text.encode()).hexdigest() for text in ("s", body))
        self.stele("put", f"/stele/fleet/log-tickets/guarded/{name}", value)
        self.assertEqual(post(body), "403")
        self.stele("put", f"/stele/fleet/exec-tickets/guarded/{name}", value)
        self.assertEqual([post(body.replace("true", "false")), post(body), post(body)],
                         ["403", "200", "403"])


if __name__ == "__main__":
    main()
