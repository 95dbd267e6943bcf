"""No command prints a stored value into a pipe, unless that is its purpose.

It runs the cases of every_command_test.py, and its own for the commands that those leave out, in a
store whose secrets have names that give nothing away. The fleet has no agent here; with agents,
tests/fleet/process/every_command_test.py searches the output. usage: --server STELED
"""

import base64
import json
import re

import every_command_test as every
from etcdctl_cluster import free_ports
from team_case import TeamCase, main

MARK = "Zq81Kd55-Wm42Jt67"
SHAPES = {
    "word": MARK,
    "phrase": f"correct {MARK} battery staple",
    "pgpass": f"db.example:5432:shop:app:{MARK}\n",
    "netrc": f"machine ftp.example login app kennwort {MARK}\n",
    "dsn": f"app:{MARK}@tcp(db.example:3306)/shop",
    "hook": f"https://hooks.example/{MARK}",
    "json": f'{{"pay": {{"live": ["{MARK}"]}}}}',
    "yaml": f"pay:\n  live: {MARK}\n",
    "xml": f"<pay live='{MARK}'/>",
    "long": f"{'x' * 5000}{MARK}",
    "list/0": MARK,
}
PRINT_VALUES = {"get", "watch", "export", "backup get"}
# These change or show all secrets. `renew` gives each a new value, and sets $before and $after.
CHANGES = [
    *(f"renew; stele {words}" for words in (
        "diff --prefix /shop/ --from $before", "diff --prefix /shop/ --from $before --decode",
        "history --prefix /shop/", "history --prefix /shop/ --diff --decode",
        "undo $after --dry-run", "undo $after --yes", "revert --prefix /shop/ --to $before --yes",
        "revert --prefix /shop/ --to $before --yes --batch-size 2")),
    "stele backup now; stele backup history file://$PWD/archive --prefix /shop/ --diff",
    "stele backup history file://$PWD/archive --prefix /shop/",
    "EDITOR='sed -i s/$/x/' stele edit /shop/json",
    "stele apply -f secrets --prefix /copy/\n"
    "echo 'a: 1' | stele apply -f - --prefix /copy/ --prune",
]
FAILURES = [
    "renew; stele revert --prefix /shop/ --to $before",
    "renew; first=$after; renew; stele undo $first --yes",
    "stele apply -f secrets --prefix /other/ --check",
    f"EDITOR='stele put /shop/word {MARK}2; echo {MARK}3 >' stele edit /shop/word",
    f"EDITOR='echo {MARK} >' stele edit /shop/json --decode",
    "echo 'pool: 0' | stele apply -f - --prefix /shop/ --wait",
    *(f"stele put /shop/word {words}" for words in (f"-{MARK}", f"--{MARK}", f"a {MARK}")),
    *(f"printf '{lines}\\n\\n\\n' | stele txn" for lines in (
        f'value("k") = {MARK}\\n', f'\\nput k "{MARK}', f"\\nput k -{MARK}", f"\\nset k {MARK}")),
]
# The mirror goes to the same store. A busy machine may fail the check of its speed.
LOAD = {
    "check perf": "stele check perf --duration 1s | grep -E '^(PASS|FAIL)$' -B9",
    "check datascale": "stele check datascale",
    "make-mirror": """until_true 'as_root get /mirror/word | grep .' stele make-mirror \\
        --prefix /shop/ --dest-prefix /mirror/ --dest-insecure-transport=false \\
        --dest-cacert $STELE_CACERT --dest-cert $STELE_CERT --dest-key $STELE_KEY \\
        $STELE_ENDPOINTS""",
}
RUN = (f"web --image a -e LIVE={MARK} -e DSN='{SHAPES['dsn']}' --health-cmd 'probe {MARK}' "
       f"$1 -- serve {MARK}")
PROJECT = {"name": "shop", "services": {"db": {
    "image": "a", "environment": {"LIVE": "${PASSWORD}", "ROUND": "${ROUND:-1}"},
    "command": ["serve", MARK], "labels": {"hook": SHAPES["hook"]}, "volumes": ["data:/d"]}}}
# What an agent would report. The check of web prints a file, and the engine quotes a variable.
REPORTS = {
    "hosts/h1/agent": {"address": "127.0.0.1", "reads_format": 3},
    "hosts/h1/instances/web-1-a": {"job": "web", "slot": 1, "version": 1,
                                   "container": {"image": "a"}},
    "status/h1/web-1-a": {"state": "unhealthy", "failures": 3, "crashes": 3, "restarts": 3,
                          "message": f"health check failed: exit code 1: {MARK.encode().hex()}"},
    "hosts/h1/instances/db-1-a": {"job": "db", "slot": 1, "version": 1,
                                  "container": {"image": "a"}},
    "status/h1/db-1-a": {"state": "unhealthy", "failures": 3, "message": f"cannot run {MARK}"},
    "hosts/h1/volumes/stele.db.data": {
        "project": "shop", "source": "data", "users": ["db/1"], "backup": {}, "backup_job": "db",
        "backup_problem": f"the dump failed: {MARK.encode().hex()}"},
    "update/hosts/h1": {"group": "default"},
}
# In their order. Those with `!` fail, most of them for lack of an agent.
FLEET = [
    *(f"fleet run {RUN.replace('$1', flags)}" for flags in ("--dry-run", "--detach")),
    "fleet apply --dry-run", "fleet apply --detach", "REPORTS",
    "fleet ps", "fleet events", "fleet hosts", "fleet volumes", "fleet images", "fleet domains",
    "!status --fleet", f"!fleet run {RUN.replace('$1', '--timeout 1s')}",
    f"fleet run {RUN.replace('$1', '--detach -e MORE=1')}", "fleet rollback web --detach",
    "fleet apply --detach --env-file second.env", "!fleet rollback -p shop --dry-run",
    "fleet scale web 2 --detach", "!fleet restart web --timeout 1s", "!fleet logs web",
    f"!fleet exec web -- echo {MARK}", f"!fleet run web --image a -e {MARK}",
    f"!fleet run web --image a {MARK}", "!fleet push --archive secrets/word",
    "!fleet images rm a", "fleet tls enable --acme none --detach", "!fleet tls retry a.test",
    "!fleet tls add a.test --cert-file secrets/word --secret-key secrets/word",
    "!fleet tls rm a.test", "fleet tls disable --detach",
    *(f"!fleet volumes {words}" for words in (
        "backup shop/data", "backups", "restore shop", "dump shop/data", "export shop/data",
        "import shop/data secrets --yes", "move shop/data --to h2", "use shop/data --host h2",
        "rm shop/data --yes")),
    "fleet volumes release shop/data", "fleet drain h1 --detach", "fleet undrain h1",
    "!fleet hosts accept", "!fleet hosts rm h1",
    "fleet update start --bundle http://127.0.0.1:1/a --version 2",
    *(f"fleet update {word}" for word in ("pause", "status", "resume", "abort")),
    "fleet down --detach", "fleet stop web --detach",
    *(f"reboot-lock {words}" for words in (
        "set-max 2", "set-window always", "lock h1 --member none", "status", "unlock h1",
        f"run --member none -- true {MARK}")),
    f"!reboot-lock run --member none -- false {MARK}",
]
SERVE = ("until_true ': < /dev/tcp/127.0.0.1/$PORT' "
         "stele reboot-lock serve --listen 127.0.0.1:$PORT")
# Services, each with a mistake next to a secret.
MISTYPED_SERVICES = ["environment: {A=@}", "environment: {A=@: [b]}", "environment: [A: @]",
                     "environment: {A: [@]}", "A=@: b", "command: serve '@", "environment: [A=a$@]",
                     "env_file: secrets/dsn\n    a: b", "environment: {A: '${@'}"]
# By file name. Each has a mistake next to a secret.
MISTYPED = {
    "a.yaml": ["a: @ #1", "a: *@", "a: !@ b", "a: &@", "a: #@", "a: {b: c,@}", "a: [@\n  b]",
               "a: \"@", "a: @: b", "a=@: b", "a:\u00a0@", "a: !!binary @!", "@", "a: >@"],
    "a.json": ['{"a": @}', '{"a": "@" "b": 1}', '{"a": "@\\q"}', '["@"]'],
    "a.toml": ["a = @", 'a = "@', 'a = "b" @', "@"],
    "a.ini": ["@", "a = @ ; b", "a:@=", "a =\n  @", "a = @\na = @"],
    "a.env": ["@", 'A="@', "A='b'@", "A=${@}"],
    "a.properties": ["@", "a=\\u@", "a=@ "],
}


def spellings(text):
    """The text as it is, in hex, and in base64 at each of the three offsets."""
    encoded = [base64.b64encode(bytes(offset) + text.encode()).decode() for offset in range(3)]
    return [text, text.encode().hex(), *(each[3:-4] for each in encoded)]


class SecretsInLogsTest(TeamCase):
    def setUp(self):
        super().setUp()
        for name, value in SHAPES.items():
            (self.root / "secrets" / name).parent.mkdir(exist_ok=True)
            (self.root / "secrets" / name).write_text(value)
        self.stele("apply", "-f", self.root / "secrets", "--prefix=/shop/")
        every.EveryCommandTest.prepare(self)

    def assert_clean(self, script, form, fails=False):
        with self.subTest(script):
            done = self.shell(self.root / "alice", f"""
                export ROOT_FILES={self.first.root_files} PASSWORD={MARK} PORT={free_ports(1)[0]}
                {every.FUNCTIONS}
                export STELE_WRITE_OUT={form}
                renew() {{ before=$(as_root put /mark 1 -w fields | sed -n 's/^"Revision" : //p')
                  sed -i "s/{MARK}/&$RANDOM/" $(find secrets -type f)
                  stele apply -f secrets --prefix /shop/; after=$(revision /shop/word); }}
                {script}""")
            log = done.stdout + done.stderr
            for spelling in [*spellings(MARK), MARK.split("-")[0]]:
                self.assertNotIn(spelling, log)
            self.assertEqual(done.returncode != 0, fails, log)

    def run_everything(self, form):
        self.stele("cert", "issue", "alice", "--role=root")
        listing = self.stele("help", "--all").split("Commands:")[1].split("Flags")[0]
        commands = re.findall(r"^  ([a-z][a-z -]*?) +[A-Z]", listing, re.M)
        missing = set(commands) - PRINT_VALUES

        def run(case, script, error=""):
            command = max((path for path in commands if f"{case} ".startswith(path + " ")), key=len)
            missing.discard(command)
            if command not in PRINT_VALUES:
                self.assert_clean(script, form, fails=bool(error))

        for script in CHANGES + FAILURES:
            self.assert_clean(script, form, fails=script in FAILURES)
        self.stele("put", "/shop/pool", 1)
        for case, script in {**every.LIMITED, **LOAD}.items():
            run(case, script)
        if "fleet run" in commands:
            self.run_fleet(run)
        for case, error in every.OF_ROOT.items():
            run(case, "stele " + case, error)
            if case == "compaction 2":
                for offline, offline_error in every.OFFLINE.items():
                    run(offline, "stele " + offline, offline_error)
        self.assertEqual(missing, set())

    def run_fleet(self, run):
        (self.root / "compose.yaml").write_text(json.dumps(PROJECT))
        (self.root / "second.env").write_text("ROUND=2\n")
        for case in FLEET:
            if case == "REPORTS":
                for key, fields in REPORTS.items():
                    self.stele("put", "/stele/fleet/" + key, json.dumps({"format": 1, **fields}))
                self.assertIn(MARK, self.stele("fleet", "ps", "--show-secrets"))
            else:
                run(case.lstrip("!"), "stele " + case.lstrip("!"), case.startswith("!"))
        run("reboot-lock serve", SERVE)
        self.stele("del", "--prefix", "/stele/fleet/")

    def test_text(self):
        self.run_everything("simple")

    def test_json(self):
        self.run_everything("json")

    def test_errors_about_files(self):
        self.stele("cert", "issue", "alice", "--role=root")
        for name, texts in MISTYPED.items():
            for text in texts:
                (self.root / name).write_text(text.replace("@", MARK) + "\n")
                with self.subTest(text):
                    self.assert_clean(f"stele apply -f {name} --prefix /new/", "simple", fails=True)
        (self.root / "keys.yaml").write_text(f"prefix: /new/\nkeys: {{a: {{base64: {MARK}!}}}}\n")
        self.assert_clean("stele apply -f keys.yaml", "simple", fails=True)

    def test_errors_about_compose_files(self):
        if "fleet apply" not in self.stele("help", "--all"):
            self.skipTest("built without the fleet")
        self.stele("cert", "issue", "alice", "--role=root")
        for text in MISTYPED_SERVICES:
            (self.root / "compose.yaml").write_text(
                f"services:\n  a:\n    image: a\n    {text.replace('@', MARK)}\n")
            with self.subTest(text):
                self.assert_clean("stele fleet apply --dry-run", "simple", fails=True)


if __name__ == "__main__":
    main()
