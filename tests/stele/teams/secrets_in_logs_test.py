"""No command prints a stored value into a pipe, unless that is its purpose.

It runs the cases of every_command_test.py, which has one for each command that the program lists,
in a store whose secrets have names that give nothing away. usage: --server STELED
"""

import base64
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
            for spelling in spellings(MARK):
                self.assertNotIn(spelling, log)
            self.assertEqual(done.returncode != 0, fails, log)

    def run_everything(self, form):
        self.stele("cert", "issue", "alice", "--role=root")
        listing = self.stele("help", "--all").split("Commands:")[1].split("Flags")[0]
        commands = [path for path in re.findall(r"^  ([a-z][a-z -]*?) +[A-Z]", listing, re.M)
                    if not path.startswith(("fleet", "reboot-lock"))]
        missing = set(commands) - PRINT_VALUES - every.NOT_RUN

        def run(case, script, error=""):
            command = max((path for path in commands if f"{case} ".startswith(path + " ")), key=len)
            missing.discard(command)
            if command not in PRINT_VALUES:
                self.assert_clean(script, form, fails=bool(error))

        for script in CHANGES + FAILURES:
            self.assert_clean(script, form, fails=script in FAILURES)
        self.stele("put", "/shop/pool", 1)
        for case, script in every.LIMITED.items():
            run(case, script)
        for case, error in every.OF_ROOT.items():
            run(case, "stele " + case, error)
            if case == "compaction 2":
                for offline, offline_error in every.OFFLINE.items():
                    run(offline, "stele " + offline, offline_error)
        self.assertEqual(missing, set())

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


if __name__ == "__main__":
    main()
