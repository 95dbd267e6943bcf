"""Each command of the fleet prints JSON, needs only the manual's grants, and shows no secret."""

import json
import os
import re
import select
import subprocess
import tarfile
import urllib.request

from lab_case import ROOT, STORE, fleet_lab, main
from volume_case import VolumeCase

FLEET = "/stele/fleet/"
SECRET = "made-up-7Kq2xV9"
JOBS = ["web", "files", "rows"]  # those of the first team
SERVICE = {"image": fleet_lab.IMAGE, "network_mode": "none", "volumes": ["/d"],
           "environment": {"LIVE": SECRET}, "deploy": {"update_config": {"monitor": "0s"}}}
DUMP = {"schedule": "0 0 29 2 *", "dump": r"printf 'rows\033[2J'"}
PROJECT = {"name": "shop", "services": {
    "files": {**SERVICE, "volumes": ["data:/d"]},
    "rows": {**SERVICE, "volumes": ["tables:/d"], "x-stele": {"backup": DUMP}}}}


def grants_in_manual():
    """For each command, the arguments of `role grant-permission` for its row of the table."""
    page = (ROOT / "docs/fleet/fleet_security.md").read_text()
    grants = {}
    for row in re.findall(r"^\| `.*", page, re.M):
        commands, reads, writes = (re.findall("`(.*?)`", cell) for cell in row.split("|")[1:4])
        words = {(access, FLEET + key.removeprefix(FLEET).replace("JOB", job),
                  f"--prefix={key.endswith('/')}".lower())
                 for access, keys in [("read", reads), ("readwrite", writes)]
                 for key in keys for job in JOBS}
        for name in commands:
            grants[name if name.startswith("reboot-lock") else f"fleet {name}"] = frozenset(words)
    return grants


def has_fields(found, wanted):
    """Whether an object has the wanted fields, and a list an item for each that is wanted."""
    if isinstance(wanted, dict):
        return all(name in found and has_fields(found[name], wanted[name]) for name in wanted)
    if isinstance(wanted, list):
        return all(any(has_fields(item, each) for item in found) for each in wanted)
    if isinstance(wanted, type):
        return type(found) is wanted
    return type(found) is type(wanted) and found == wanted


class EveryCommandTest(VolumeCase):
    user = ["--user=root:p"]

    @classmethod
    def prepare_store(cls):
        super().prepare_store()
        cls.key = cls.lab.directory / "fleet.key"
        cls.key.write_text("fedcba9876543210" * 4)
        cls.host_flags = [[*cls.agent_flags, *cls.user, f"--secret-key={cls.key}"]] * 2
        for line in ["user add root:p", "user grant-role root root", "auth enable"]:
            cls.stele(*line.split(), user=["--user="])
        cls.users = {}
        cls.grants = grants_in_manual()

    @classmethod
    def user_with(cls, grants):
        grants = frozenset(grants)
        if grants not in cls.users:
            name = cls.users[grants] = f"user{len(cls.users)}"
            for words in [("user", "add", f"{name}:p"), ("role", "add", name),
                          ("user", "grant-role", name, name),
                          *(("role", "grant-permission", name, *each) for each in grants)]:
                cls.stele(*words)
        return [f"--user={cls.users[grants]}:p"]

    def setUp(self):
        self.covered = set()
        self.run_job("other", "--detach", "--network=other", f"--env=LIVE={SECRET}")

    def tearDown(self):
        self.print_logs_after_failure()

    def quietly(self, *words, **how):
        done = self.stele(*words, **how)
        self.assertNotIn(SECRET, done.stdout + done.stderr, words)
        return done

    def refused(self, *words, user):
        """Returns the keys of the grants that the refusal names."""
        done = self.quietly(*words, user=user, code=1)
        self.assertEqual(done.stdout, "", words)
        self.assertNotIn("root role", done.stderr, words)
        advice = rf"stele role grant-permission ROLE .*?({FLEET}\S*)"
        keys = re.findall(advice, done.stderr, re.M)
        self.assertTrue(keys, f"{words}: {done.stderr}")
        return set(keys)

    def output_of(self, command, *arguments):
        """Runs it without grants, and then with those of the manual."""
        self.covered.add(command)
        words = [*command.split(), "-w", "json", *arguments]
        named = self.refused(*words, user=self.user_with([]))
        self.assertLessEqual(named, {key for _, key, _ in self.grants[command]}, command)
        return self.quietly(*words, user=self.user_with(self.grants[command])).stdout

    def check(self, command, *arguments, **wanted):
        documents = [json.loads(line) for line in self.output_of(command, *arguments).splitlines()]
        self.assertTrue(has_fields(documents, [wanted]), f"{command}: {documents}")
        return documents[-1]

    def commands_in_help(self):
        listed = self.stele("--help", "--all").stdout
        return set(re.findall(r"^  ((?:fleet|reboot-lock)(?: [a-z-]+)+)(?:  |$)", listed, re.M))

    def check_jobs(self):
        self.check("fleet run", "web", f"--image={fleet_lab.IMAGE}", "--update-monitor=0s",
                   f"--env=DB_PASSWORD={SECRET}", "--env=COLOUR=red", name="web", result="created",
                   version=1, revision=int,
                   spec={"container": {"environment": {"COLOUR": "********"}}})
        self.check("fleet ps", jobs=[{"name": "web", "ready": 1}, {"name": "other"}])
        self.wait_for_log("web", "hello")
        self.check("fleet logs", "web", instance=self.instances("web")[0]["id"], line=str)
        self.assertEqual(self.output_of("fleet exec", "web", "--", "echo", "plain"), "plain\n")
        self.check("fleet scale", "web", "0", name="web", count=0)
        self.check("fleet restart", "web", name="web", version=2)
        self.check("fleet rollback", "web", name="web", version=1)
        self.check("fleet events", kind="job", name="web", text="scaled to 0", revision=int)
        self.check("fleet stop", "web", name="web", result="stopped")
        self.assertNotIn("web", self.jobs())

    def check_images(self):
        archive = self.lab.directory / "pushed.tar"
        self.hosts[0].cli("save", f"--output={archive}", fleet_lab.IMAGE)
        pushed = self.check("fleet push", f"--archive={archive}", "tool:1", name="tool:1")
        self.check("fleet images", images=[{"name": "tool:1", "id": pushed["id"]}])
        self.check("fleet images rm", "tool:1", name="tool:1", result="removed")

    def check_backups(self, name, home):
        self.shell("files", "echo first >/d/f")
        number = self.check("fleet volumes backup", "shop/data", host=home, volumes=[name],
                            backup=int)["backup"]
        self.fleet("volumes", "backup", "shop/tables")
        self.check("fleet volumes backups", backups=[{"backup": number, "volume": "shop/data"}])
        self.assertEqual(self.output_of("fleet volumes dump", "shop/tables"), "rows\x1b[2J")
        self.assertEqual(self.on_terminal("fleet", "volumes", "dump", "shop/tables"),
                         rb"rows\x1b[2J")
        self.check("fleet volumes restore", "shop/data", "--into=practice",
                   volumes=[{"project": "practice", "result": "restored", "backup": number}])

    def check_volumes(self):
        file = self.write("shop/compose.yaml", json.dumps(PROJECT))
        self.check("fleet apply", "-f", file, name="files", project="shop", result="created")
        home, other = (host.name for host in self.home_and_other("files"))
        (name,) = (each["name"] for each in self.volumes("shop") if each["for"] == "data")
        self.check("fleet volumes", volumes=[{"name": name, "host": home, "state": "in-use"}])
        self.check_backups(name, home)
        self.check("fleet down", "-p", "shop", name="rows", result="stopped")
        archive = self.write("data.tar", self.output_of("fleet volumes export", "shop/data"))
        with tarfile.open(archive) as exported:
            self.assertIn("f", map(os.path.basename, exported.getnames()))
        self.check("fleet volumes import", "shop/copy", archive, f"--host={home}",
                   volumes=[{"host": home, "result": "imported"}])
        self.check("fleet volumes move", "shop/data", f"--to={other}",
                   volumes=[{"name": name, "host": other, "from_host": home, "result": "moved"}])
        for command, result, *flags in [("use", "used"), ("release", "released"),
                                        ("rm", "removed", "--yes")]:
            self.check(f"fleet volumes {command}", name, f"--host={home}", *flags,
                       volumes=[{"name": name, "host": home, "result": result}])

    def check_domains(self):
        site = {"image": fleet_lab.IMAGE, "scale": 0, "expose": [8000],
                "x-stele": {"domains": ["other.test"]}}
        self.apply("site", json.dumps({"services": {"site": site}}), "--detach")
        fleet_lab.wait_until("the domain is known", lambda: "other.test" in self.fleet("domains"))
        pem = self.lab.directory / "own.pem"
        fleet_lab.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=o",
                       "-addext", "subjectAltName=DNS:other.test", "-keyout", str(pem), "-out",
                       str(pem)])
        self.check("fleet tls enable", "--acme=none", result="enabled", acme="", revision=int)
        self.check("fleet tls add", "other.test", f"--cert-file={pem}", f"--secret-key={self.key}",
                   "--detach", domains=["other.test"], expires=str)
        self.check("fleet domains", domains=[{"name": "other.test", "state": "https"}])
        team = self.user_with([("read", f"{FLEET}network/jobs/site")])
        self.assertRegex(self.stele("fleet", "domains", user=team).stdout,
                         r"other.test +site +unknown +\? +\?")
        self.check("fleet tls retry", "other.test", "--detach", result="retried")
        self.check("fleet tls rm", "other.test", "--detach", domains=["other.test"])
        self.check("fleet tls disable", result="disabled")

    def check_hosts(self):
        self.check("fleet drain", "host2", host="host2", drained=True, revision=int)
        self.check("fleet hosts", hosts=[{"name": "host1"}, {"name": "host2", "drained": True}])
        self.check("fleet undrain", "host2", host="host2", drained=False)
        self.check("fleet hosts accept", "host1", hosts=["host1"])
        for key in "drains/gone", "hosts/gone/report":
            self.stele("put", FLEET + key, '{"format":1}')
        self.check("fleet hosts rm", "gone", host="gone", result="removed")

    def check_updates(self):
        """The agents have updates off, so the rollout stays as the commands leave it."""
        self.stele("put", f"{FLEET}update/hosts/host1", '{"format":1,"group":"default"}')
        self.check("fleet update start", f"--bundle=http://{STORE}/2.raucb", "--version=2",
                   group="default", rollout={"version": "2", "state": "running"}, revision=int)
        self.check("fleet update pause", rollout={"state": "paused"})
        self.check("fleet update status", hosts=[{"name": "host1", "up": True}])
        self.check("fleet update resume", rollout={"state": "running"})
        self.check("fleet update abort", rollout={"state": "aborted"})

    def check_reboot_lock(self):
        self.check("reboot-lock set-max", "2", group="default", max=2)
        self.check("reboot-lock set-window", "always", group="default", time_zone="UTC")
        self.check("reboot-lock lock", "h1", "--member=none", id="h1", result="locked")
        groups = json.loads(self.output_of("reboot-lock status"))
        self.assertTrue(has_fields(groups, [{"max": 2, "holders": [{"id": "h1"}]}]), groups)
        self.check("reboot-lock unlock", "h1", id="h1", result="released")
        self.assertEqual(self.output_of("reboot-lock run", "--member=none", "--", "echo", "plain"),
                         "plain\n")
        serve = ["reboot-lock", "serve", "--listen=127.0.0.1:0", "-w", "json"]
        self.covered.add("reboot-lock serve")
        self.assertEqual(self.refused(*serve, user=self.user_with([])), {f"{FLEET}reboot/"})
        server = self.start(*serve, *self.user_with(self.grants["reboot-lock serve"]))
        self.assertRegex(self.next_document(server)["url"], r"^http://127.0.0.1:\d+")

    def start(self, *words):
        process = self.enterContext(subprocess.Popen(
            [self.programs / "stele", f"--endpoints={STORE}", *words], stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, bufsize=0, preexec_fn=fleet_lab.die_with_parent))
        self.addCleanup(process.kill)
        return process

    def next_line(self, process):
        self.assertTrue(select.select([process.stdout], [], [], fleet_lab.PATIENCE_S)[0])
        return process.stdout.readline().decode()

    def next_document(self, process):
        return json.loads(self.next_line(process))

    def console_answers(self, user, *calls):
        console = self.start("console", "--listen=127.0.0.1:0", *user)
        url, token = re.search(r"(http://\S+)#token=(\w+)", self.next_line(console)).groups()
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for call in calls:
            request = urllib.request.Request(f"{url}api/{call}", b"{}", {"X-Stele-Token": token})
            with opener.open(request, timeout=fleet_lab.PATIENCE_S) as response:
                yield json.load(response)

    def on_terminal(self, *words, is_person=False):
        screen, terminal = os.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        subprocess.run([self.programs / "stele", f"--endpoints={STORE}", *self.user, *words],
                       stdout=terminal, stderr=terminal if is_person else subprocess.DEVNULL,
                       env={name: value for name, value in os.environ.items() if name != "CI"},
                       check=True, timeout=fleet_lab.PATIENCE_S)
        os.write(terminal, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(screen, 4096)
        return shown.removesuffix(b"END")

    def test_every_command(self):
        commands = self.commands_in_help()
        self.assertEqual(set(self.grants), commands)
        for part in [self.check_jobs, self.check_images, self.check_volumes, self.check_domains,
                     self.check_hosts, self.check_updates, self.check_reboot_lock]:
            with self.subTest(part.__name__):
                part()
        self.assertEqual(self.covered, commands)
        self.assertEqual(self.jobs()["other"]["version"], 1)

    def test_a_team_lists_what_it_may_read(self):
        self.run_job("team-a", "--detach", "--count=0")
        own = ("read", f"{FLEET}jobs/team-", "--prefix")
        team = self.user_with([own])
        listed = self.quietly("fleet", "ps", "-w", "json", user=team)
        self.assertIn("only what your roles may read", listed.stderr)
        document = json.loads(listed.stdout)
        self.assertTrue(document["is_partial"])
        self.assertEqual([(job["name"], job["state"], job["ready"]) for job in document["jobs"]],
                         [("team-a", "unknown", None)])
        for words in ["ps", "other"], ["hosts"], ["volumes"], ["images"], ["domains"]:
            self.assertEqual(self.refused("fleet", *words, user=team), {FLEET})
        self.refused("fleet", "down", "-p", "team", user=team)
        for answer in self.console_answers(team, "fleet", "fleet-lists", "fleet-events"):
            names = {each["name"] for each in answer.get("jobs") or answer["events"]}
            self.assertEqual((answer["is_partial"], names), (True, {"team-a"}))

        wider = self.user_with([own, ("read", f"{FLEET}hosts/host1/", "--prefix")])
        hosts = json.loads(self.stele("fleet", "hosts", "-w", "json", user=wider).stdout)["hosts"]
        self.assertEqual([(host["name"], host["state"], host["drained"]) for host in hosts],
                         [("host1", "unknown", None)])
        events = self.start("fleet", "events", "--follow", "-w", "json", "team-a", "other", *wider)
        seen = [self.next_document(events)]
        self.stele("fleet", "stop", "--detach", "team-a")
        while seen[-1]["text"] != "stopped":
            seen.append(self.next_document(events))
        self.assertEqual({each["name"] for each in seen if each["kind"] == "job"}, {"team-a"})

    def test_a_list_does_not_guess_what_it_may_not_read(self):
        records = {"hosts/far/volumes/stele.team.data": {},
                   "images/names/team:1": {"id": "ab" * 32, "arch": "amd64"},
                   "update/hosts/host2": {"group": "team"}}
        for key, fields in records.items():
            self.stele("put", FLEET + key, json.dumps({"format": 1, **fields}))
            self.addCleanup(self.stele, "del", FLEET + key)
        team = self.user_with(("read", FLEET + key) for key in [*records, "update/rollouts/team"])
        for words, wanted in [(["volumes"], {"volumes": [{"host": "far", "state": "unknown"}]}),
                              (["images"], {"images": [{"name": "team:1", "hosts": None}]}),
                              (["update", "status", "--group=team"],
                               {"hosts": [{"name": "host2", "up": None}]})]:
            listed = json.loads(self.stele("fleet", *words, "-w", "json", user=team).stdout)
            self.assertTrue(has_fields(listed, {**wanted, "is_partial": True}), listed)
        self.refused("fleet", "update", "status", "--group=team", "--watch", user=team)

    def test_a_refused_command_changes_nothing(self):
        self.run_job("half", "--detach", "--count=0")
        owner = self.user_with([("readwrite", f"{FLEET}jobs/half")])
        for words in ["scale", "half", "1"], ["stop", "half"]:
            self.assertEqual(self.refused("fleet", *words, user=owner), {FLEET})
        self.assertEqual(self.jobs()["half"]["wanted"], 0)
        self.stele("fleet", "stop", "half", "--detach", user=owner)

        keys = [f"{FLEET}drains/lost", f"{FLEET}hosts/lost/report"]
        for key in keys:
            self.stele("put", key, '{"format":1}')
        drainer = self.user_with(self.grants["fleet drain"])
        self.assertEqual(self.refused("fleet", "hosts", "rm", "lost", user=drainer),
                         {f"{FLEET}hosts/"})
        self.assertEqual([self.stele("del", key).stdout for key in keys], ["1\n", "1\n"])

    def test_previews_and_failures_hide_secrets(self):
        preview = ["fleet", "run", "new", "--image=a", "--dry-run", "-w", "json",
                   "--env=SIZE=large", f"--env=URL=postgres://app:{SECRET}@db/shop"]
        command = ["--", "serve", "--password", SECRET, f"-p{SECRET}"]
        for flags in [], ["--no-values"]:
            shown = self.quietly(*preview, *flags, *command).stdout
            self.assertIn('"SIZE":"********"', shown)
            self.assertNotIn("large", shown)
        self.assertEqual(self.stele(*preview, "--show-secrets", *command).stdout.count(SECRET), 3)

        leaky = ["fleet", "run", "leaky", f"--image={fleet_lab.IMAGE}", f"--env=LIVE={SECRET}",
                 "--restart=no"]
        command = ["--", "sh", "-c", 'echo "cannot use $LIVE here"; exit 1']
        failed = self.quietly(*leaky, *command, code=1)
        instance = re.search(r"stele fleet logs (leaky-\S+)", failed.stderr)[1]
        self.assertIn(SECRET, self.logs(instance))
        self.stele("fleet", "stop", "leaky")
        self.assertIn(f"cannot use {SECRET} here",
                      self.stele(*leaky, "--show-secrets", *command, code=1).stderr)
        self.stele("fleet", "stop", "leaky", "--detach")

        self.run_job("sick", "--detach", f"--env=DB_PASSWORD={SECRET}", "--health-interval=1s",
                     "--health-cmd=echo tried $DB_PASSWORD; exit 1")
        for command in "ps", "events":
            fleet_lab.wait_until(f"{command} quotes the check", lambda: f"tried {SECRET}" in
                                 self.fleet(command, "sick", "--show-secrets"))
            self.assertNotIn("tried", self.quietly("fleet", command, "sick").stdout)
        self.assertIn(b"tried ********",
                      self.on_terminal("fleet", "events", "sick", is_person=True))
        self.stele("fleet", "stop", "sick", "--detach")


if __name__ == "__main__":
    main()
