"""What a job can ask for, with real containers on one host, and who may do what."""

import hashlib
import json
import re
import shlex
import shutil
import subprocess
import time

from lab_case import ROOT, STORE, LabCase, fleet_lab, get, main, resolve, serves
from registry import Registry

wait_until = fleet_lab.wait_until

COMPOSE = """
x-base: &base
  image: localhost/hello:1
  stop_grace_period: 0s
services:
  api:
    <<: *base
    environment: {GREETING: "${GREETING:-good day}"}
    ports: ["8080:8000"]
    healthcheck: {test: "test ! -e /tmp/sick || ! rm /tmp/sick", interval: 1s, retries: 1}
  caller:
    <<: *base
    command: sh -c 'until wget -qO- http://api:8080; do sleep 1; done'
    restart: "no"
"""


class JobsTest(LabCase):
    host_flags = [[]]

    def once(self, name, script, *flags, code=0):
        """Runs a script to its end, and returns its output."""
        self.run_job(name, "--restart=no", "--detach", *flags, "--", "sh", "-c", script)
        wait_until(f"{name} has exited",
                   lambda: [each["state"] for each in self.instances(name)] == ["exited"])
        (instance,) = self.instances(name)
        self.assertIn(f"exited with code {code}", instance["message"])
        return self.logs(name)

    def test_the_memory_limit_holds(self):
        self.once("memory", "echo start; exec dd if=/dev/zero of=/dev/null bs=100M count=1",
                  "--memory=32m", code=137)

    def test_the_cpu_limit_holds(self):
        output = self.once("cpu", "time -p timeout 2 sh -c 'while :; do :; done'; true",
                           "--cpus=0.2")
        real, user = (float(re.search(f"{kind} (.*)", output)[1]) for kind in ("real", "user"))
        self.assertGreater(user, 0.02)
        self.assertLess(user, 0.2 * real + 0.05)

    def test_the_process_limit_holds(self):
        output = self.once("pids", "for i in $(seq 20); do sleep 9 & echo $i; done",
                           "--pids-limit=10", code=2)
        self.assertIn("| 9\n", output)
        self.assertNotIn("| 10\n", output)

    def test_text_passes_through_no_shell(self):
        text = "$(touch /tmp/x) `id`; a,b \"c\" '\u00e4'"
        output = self.once("text", 'echo "$TEXT"; ls /tmp', f"--env=TEXT={text}")
        self.assertEqual(output.split(" | ", 1)[1], text + "\n")

    def test_a_job_ends_on_time_without_the_store(self):
        # As the first process, httpd ignores SIGTERM.
        self.run_job("brief", "--port=8000", "--for=8s", "--detach", "--",
                     "sh", "-c", "echo >/tmp/index.html; exec httpd -f -p 8000 -h /tmp")
        end = time.monotonic() + 8
        wait_until("it is ready", lambda: self.jobs()["brief"]["ready"], limit=8)
        address = self.instances("brief")[0]["address"]
        self.kill_store()
        wait_until("it has ended", lambda: not serves(address))
        late = time.monotonic() - end
        self.start_store()
        self.assertGreater(late, -0.5)
        self.assert_within("end after the duration", late, 2)
        self.assertEqual(self.jobs()["brief"]["state"], "ended")

    def test_a_compose_file(self):
        self.stele("fleet", "apply", "-f", "-", stdin=COMPOSE)
        self.wait_for_log("caller", "good day from api-1-")
        self.assertEqual(self.stele("fleet", "apply", "-f", "-", stdin=COMPOSE).stdout,
                         "api unchanged: version 1, count 1\n"
                         "caller unchanged: version 1, count 1\n")
        host = self.hosts[0]
        targets = json.loads(get(f"{host.address}:2390", "/v1/targets?service=api")[1])
        self.assertEqual([each["targets"] for each in targets], [[f"{host.address}:8080"]])

        follow = subprocess.Popen(
            [self.programs / "stele", f"--endpoints={STORE}", "fleet", "logs", "-f", "api"],
            stdout=subprocess.PIPE, text=True)
        self.addCleanup(follow.kill)
        (instance,) = self.instances("api")
        host.podman("exec", f"{instance['id']}.{host.name}", "touch", "/tmp/sick")
        wait_until("the failed check has restarted it", lambda: [
            (each["state"], each["restarts"]) for each in self.instances("api")] == [("ready", 1)])
        self.assertIn("health check failed", self.instances("api")[0]["message"])
        self.stele("fleet", "stop", "api")
        self.assertEqual(follow.communicate(timeout=60)[0],
                         f"{instance['id']} | good day from {instance['id']} on host1\n" * 2)

    def test_an_image_is_pulled(self):
        self.enterContext(Registry(self.lab.image.read_bytes()))
        image = f"--image={fleet_lab.CALLER_ADDRESS}:5000/hello"
        self.stele("fleet", "run", "absent", image + ":2", "--detach")
        self.stele("fleet", "run", "pulled", image, "--port=8000", "--health-http=/")
        self.assertTrue(serves(self.instances("pulled")[0]["address"]))
        wait_until("the other pull has failed",
                   lambda: "cannot pull" in self.stele("fleet", "ps", "absent").stdout)

    def test_a_volume_outlives_its_container(self):
        script = "echo $RUN >>/data/runs; echo $(cat /data/runs) pid $$; touch /root; true"
        for run in "12":
            self.run_job("keeper", "--restart=no", "--init", "--read-only", "--volume=data:/data",
                         f"--env=RUN={run}", "--update-monitor=0", "--", "sh", "-c", script)
        output = self.wait_for_log("keeper", "Read-only file system")
        self.assertRegex(output, r"\| 1 2 pid (?!1\n)")

    def test_failures_say_why(self):
        done = self.stele("fleet", "run", "typo", "--image=localhost/none:1", "--pull=never",
                          code=1)
        self.assertIn("localhost/none:1 is not on the host", done.stderr)
        for name, flag, needed in [("root", "--privileged", "--allow-privileged"),
                                   ("mount", "--volume=/:/host", "--allow-mount /"),
                                   ("network", "--host-network", "--allow-host-network")]:
            self.run_job(name, flag, "--detach")
            self.assertIn(f"1 cannot be placed: 1 host: the agent lacks {needed}",
                          self.stele("fleet", "ps", name).stdout)


class RolesTest(LabCase):
    """The roles of docs/fleet/fleet_security.md, on etcd: the fleet does not need Stele."""

    store_program = shutil.which("etcd")
    host_flags = [["--user=agent:secret"]]
    user = ["--user=deployer:secret"]

    @classmethod
    def prepare_store(cls):
        page = (ROOT / "docs/fleet/fleet_security.md").read_text()
        anonymous = ["--user="]
        for line in re.findall(r"^    stele (role .*)", page, re.M):
            cls.stele(*shlex.split(line), user=anonymous)
        for name in ("root", "agent", "deployer", "reader", "nobody"):
            cls.stele("user", "add", f"{name}:secret", user=anonymous)
            if name not in ("root", "nobody"):
                cls.stele("user", "grant-role", name, f"fleet-{name}", user=anonymous)
        cls.stele("auth", "enable", user=anonymous)

    def test_each_role_can_do_its_work_and_no_more(self):
        self.assertIsNotNone(self.store_program, "etcd is not in the PATH; ./dev test unpacks it")
        reader, nobody = ["--user=reader:secret"], ["--user=nobody:secret"]
        self.run_job("web", "--port=8000")
        wait_until("it is in DNS", lambda: resolve(self.hosts[0], "web"))
        self.assertIn("hello from web-1-", self.logs("web"))
        self.stele("fleet", "drain", "host1", "--detach")
        self.stele("fleet", "undrain", "host1")
        for words in (["fleet", "ps"], ["fleet", "hosts"], ["service", "list"]):
            self.stele(*words, user=reader)
            self.assertIn("permission denied", self.stele(*words, user=nobody, code=1).stderr)
        for words in (["scale", "web", "2"], ["stop", "web"], ["logs", "web"], ["drain", "host1"],
                      ["exec", "web", "true"]):
            self.assertIn("permission denied",
                          self.stele("fleet", *words, user=reader, code=1).stderr)
        self.assertIn("exec-tickets/web/",
                      self.stele("fleet", "exec", "web", "true", code=1).stderr)
        self.stele("put", "/stele/fleet/hosts/host1/instances/x", "{}", code=1)
        archive = self.lab.directory / "pushed.tar"
        self.hosts[0].cli("save", f"--output={archive}", fleet_lab.IMAGE)
        push = ["fleet", "push", f"--archive={archive}", "pushed"]
        self.assertIn("permission denied", self.stele(*push, user=reader, code=1).stderr)
        self.stele(*push)
        self.assertIn("permission denied", self.stele("fleet", "tls", "disable", code=1).stderr)

        root = ["--user=root:secret"]
        self.stele("role", "grant-permission", "fleet-reader", "--prefix", "write",
                   "/stele/fleet/log-tickets/web/", user=root)
        self.assertIn("hello from", self.stele("fleet", "logs", "web", user=reader).stdout)
        agent = f"{self.hosts[0].address}:2390"
        path = f"/v1/logs?job=web&instance={self.instances('web')[0]['id']}"
        self.assertEqual(get(agent, path)[0], 401)
        self.assertEqual(get(agent, path, {"Authorization": "Bearer guess"})[0], 403)
        # A ticket for one job does not open another's logs.
        digest = hashlib.sha256(b"guess").hexdigest()
        self.stele("put", f"/stele/fleet/log-tickets/other/{digest}", "", user=root)
        self.assertEqual(get(agent, path, {"Authorization": "Bearer guess"})[0], 403)
        self.assertEqual(get(agent, path.replace("job=web", "job=other"),
                             {"Authorization": "Bearer guess"})[0], 404)


if __name__ == "__main__":
    main()
