"""Runs every command as a user with only the grants that docs/teams.md gives it.

The commands of the fleet have a test of the same name in tests/fleet/process.
usage: --server STELED
"""

import json
import pathlib
import re

from etcdctl_cluster import free_ports
from team_case import OTHER_SECRET, TeamCase, main

MANUAL = pathlib.Path(__file__).parents[3] / "docs/teams.md"
PASSWORD = "made-up-Zq81"
ETCDCTL = ("get put del txn watch lease lock elect endpoint move-leader compaction alarm defrag "
           "downgrade hashkv check make-mirror auth user role completion options version").split()
# In the scripts, `until_output` and `until_true` end a command that would keep running.
FUNCTIONS = """
set -e; export STELE_WRITE_OUT=json
until_true() { local fact=$1; shift; "$@" & until eval "$fact" &>/dev/null; do
                 kill -0 $! 2>/dev/null || { wait $!; return; }; sleep .1; done
               kill $!; wait $! || true; }
until_output() { rm -f stream; until_true '[ -s stream ]' "$@" > stream; head -1 stream; }
as_root() { (. "$ROOT_FILES/env"; STELE_WRITE_OUT=simple stele "$@"); }
revision() { as_root get $1 -w fields | sed -n 's/^"ModRevision" : //p'; }
lease() { id=$(as_root lease grant 600 | cut -d' ' -f2)
          as_root put /shop/leased 1 --lease $id >&2; }
change() { printf 'pool: %s\\npassword: %s%s\\n' $RANDOM "$PASSWORD" $RANDOM > shop.yaml; }
"""
# By the entries of the manual's table.
LIMITED = {
    "status": "stele status || [ $? = 1 ]",
    "watchers": "stele watchers",
    "quota list": "stele quota list",
    "console": "until_output stele console --listen 127.0.0.1:0",
    "lease grant": "stele lease grant 5",
    "member list": "stele member list",
    "endpoint status": "stele endpoint status",
    "endpoint health": "stele endpoint health",
    "alarm list": "stele alarm list",
    "auth status": "stele auth status",
    "backup status": "stele backup status",
    "get": "stele get /shop/pool",
    # A refused watch prints a response too, so the script waits for an event.
    "watch": "until_true 'grep -q mod_revision events' stele watch /shop/pool --rev 1 > events\n"
             "head -1 events",
    "history": "stele history --prefix /shop/",
    "diff": "stele diff --prefix /shop/ --from 1",
    "export": "stele export --prefix /shop/public/ | tr -d '\\n'",
    "apply --check": "echo 'fixed: 1' | stele apply -f - --prefix /shop/ --check",
    "exec": "stele exec --prefix /shop/ -- sh -c 'echo $FIXED'",
    "render": "stele render --prefix /shop/ --once template:rendered",
    "locks": "stele locks /shop/",
    "lease timetolive": "lease; stele lease timetolive $id --keys",
    "put": "stele put /shop/a 1",
    "del": "stele del /shop/a",
    "txn": "printf '\\nput /shop/a 2\\n\\nget /shop/b\\n\\n' | stele txn",
    "apply": "change; stele apply -f shop.yaml --prefix /shop/",
    "edit": "EDITOR='sed -i s/$/x/' stele edit /shop/password",
    "revert": "r=$(revision /shop/password); as_root put /shop/password other >&2\n"
              "stele revert --prefix /shop/ --to $r --yes",
    "undo --prefix": "as_root put /shop/password other >&2\n"
                     "stele undo $(revision /shop/password) --prefix /shop/ --yes",
    "lease keep-alive": "lease; stele lease keep-alive $id --once",
    "lease revoke": "lease; stele lease revoke $id",
    "lock": "stele lock shop echo 1",
    "elect": "stele elect shop --ttl 10s -- echo 1",
    "elect --listen": "(. $ROOT_FILES/env; exec stele elect shop one) &>/dev/null & leader=$!\n"
                      "trap 'kill $leader' EXIT; until_output stele elect shop --listen",
    "exec --rollout": "until_output stele exec --prefix /shop/ --rollout shop --min-healthy 0s "
                      "-- sh -c 'echo 1; exec sleep 60'",
    "render --rollout": "rm -f rendered; until_true '[ -s rendered ]' stele render --prefix /shop/ "
                        "--rollout shop --min-healthy 0s template:rendered; cat rendered",
    "apply --rollout": "change; stele apply -f shop.yaml --prefix /shop/ --rollout shop",
    "rollout status": "stele rollout status shop --wait",
    "rollout retry": "echo 'pool: 0' | as_root apply -f - --prefix /shop/ --wait >&2 || true\n"
                     "stele rollout retry shop",
    "rollout forget": "stele rollout forget shop",
    "service list": "stele service list shop",
    "service watch": "until_output stele service watch shop",
    "service register": "until_true 'as_root service list shop | grep :83' "
                        "stele service register shop 127.0.0.1:83 --check true; echo 1",
    "service drain": "stele service drain shop 127.0.0.1:82 --allow-outage",
    "service undrain": "stele service undrain shop 127.0.0.1:82",
    "service serve": "until_true ': < /dev/tcp/127.0.0.1/$PORT' stele service serve "
                     "--dns-listen off --http-listen 127.0.0.1:$PORT; echo 1",
}
# Without a grant, these show what the user may read, or name no key.
NEVER_ADVISE = {"lease timetolive", "lease keep-alive", "lease revoke", "service serve"}
# In their order. A pattern is the error of a command that has got past its permissions.
OF_ROOT = {
    "top": "", "member invite": "", "cert status": "", "cluster show": "", "user list": "",
    "role list": "", "endpoint hashkv": "", "alarm disarm": "", "defrag": "", "lease list": "",
    "cluster finalize": "", "cluster set --voters 1": "", "cluster hold --for 1h": "",
    "cluster auth on": "", "auth enable": "", "quota set --prefix /q/ --keys 1": "",
    "quota delete --prefix /q/": "", "user add u:p": "", "user get u": "", "role add r": "",
    "user passwd u --interactive=false <<< p": "", "role get r": "", "user grant-role u r": "",
    "role grant-permission r read a": "", "cert issue u": "", "cert forget u": "",
    "cert revoke --all-of u": "", "role revoke-permission r a": "", "user revoke-role u r": "",
    "role delete r": "", "user delete u": "", "snapshot save saved": "", "backup now": "",
    "backup enable file://$PWD/archive --interval 1s": "", "backup verify": "",
    "backup disable": "", "compaction 2": "",
    "member add m --learner --peer-urls https://": "URL", "member remove 1": "not found",
    "member update 1 --peer-urls https://127.0.0.1:1": "not found", "member promote 1": "not found",
    "move-leader 1": "transferee", "downgrade validate 1.0": "version|downgrade",
    "downgrade enable 1.0": "version|downgrade", "downgrade cancel": "downgrade",
    "cluster resize 1": "StatefulSet", "follow status": "follows no other",
    "follow promote": "follow", "follow back": "follow", "follow finish": "follow",
    "cert rotate-ca --detach": "", "auth disable": "",
}
# These need no user.
OFFLINE = {
    "cert renew alice": "", "snapshot status saved": "", "snapshot export saved exported": "",
    "snapshot restore saved --data-dir restored": "", "hashkv exported": "",
    "backup list file://$PWD/archive": "", "backup history file://$PWD/archive /shop/fixed": "",
    "backup get file://$PWD/archive /shop/fixed": "",
    "backup prune file://$PWD/archive --keep 1d": "",
    "migrate check --data-dir none": "check has failed", "migrate undo --data-dir none": "none",
    "migrate kubeadm --dry-run": "control plane node|as root",
    "completion bash": "", "completion zsh": "", "completion fish": "", "options": "",
    "version": "",
}
NOT_RUN = {"check perf", "check datascale", "make-mirror"}  # etcdctl's, which run for a minute


def documented_grants():
    section = MANUAL.read_text().split("## The grants of each command")[1].split("\n## ")[0]
    grants = {}
    for commands, needs in re.findall(r"^\| (`.*) \| (.*) \|$", section, re.M):
        words = [each.replace("PREFIX", "/shop/").replace("NAME", "shop")
                 for each in re.findall("`(.*?)`", needs)]
        grants.update({command: words for command in re.findall("`(.*?)`", commands)})
    return grants


class EveryCommandTest(TeamCase):
    def setUp(self):
        super().setUp()
        listing = self.stele("help", "--all").split("Commands:")[1].split("Flags")[0]
        self.commands = [path for path in re.findall(r"^  ([a-z][a-z -]*?) +[A-Z]", listing, re.M)
                         if not path.startswith(("fleet", "reboot-lock"))]
        self.assertGreater(len(self.commands), 90)

    def prepare(self):
        (self.root / "template").write_text("{{key fixed}}")
        (self.root / "archive").mkdir()
        for key, value in ("fixed", 1), ("pool", 1), ("public/a", 1), ("password", PASSWORD):
            self.stele("put", "/shop/" + key, value)
        self.stele("quota", "set", "--prefix=/search/", "--keys=100")
        self.stele("backup", "enable", f"file://{self.root}/archive", "--interval=1s",
                   "--same-disk", "--unencrypted")
        self.stele("backup", "now")
        self.begin(None, "service", "register", "shop", "127.0.0.1:82", "--check=true")
        self.begin(None, "exec", "--prefix=/shop/", "--rollout=shop", "--min-healthy=0.5s", "--",
                   "sh", "-c", 'test "$POOL" != 0 && exec sleep 600')
        self.eventually(lambda: ":82" in self.stele("service", "list"))
        self.eventually(lambda: "shop: 1 of 1" in self.stele("rollout", "status"))

    def script(self, text):
        port = free_ports(1)[0]
        return (f"export ROOT_FILES={self.first.root_files} PASSWORD={PASSWORD} PORT={port}"
                f"{FUNCTIONS}{text}")

    def command_of(self, case):
        return max((path for path in self.commands if f"{case} ".startswith(path + " ")), key=len)

    def assert_outcome(self, case, done, error=""):
        output = done.stdout + done.stderr
        self.assertNotIn("permission denied", output)
        self.assertNotIn(PASSWORD, output)
        self.assertNotIn(OTHER_SECRET, output)
        self.assertEqual(done.returncode != 0, bool(error), output)
        self.assertRegex(done.stderr + ".", error or ".")
        is_etcdctls = case.split()[0] in ETCDCTL or re.match(
            "member (?!invite)|snapshot (save|restore)", case)
        if is_etcdctls:
            return
        # The user's quotas are a stream of documents, and there are none.
        self.assertTrue(done.stdout or error or case == "quota list", output)
        for line in done.stdout.splitlines():
            json.loads(line)

    def test_every_command_has_a_case(self):
        self.assertCountEqual(documented_grants(), LIMITED)
        cases = {self.command_of(case) for case in [*LIMITED, *OF_ROOT, *OFFLINE, *NOT_RUN]}
        self.assertCountEqual(cases, self.commands)

    def test_the_documented_grants_are_enough(self):
        self.prepare()
        for number, (case, grants) in enumerate(documented_grants().items()):
            with self.subTest(case):
                done = self.shell(self.user(f"u{number}", *grants), self.script(LIMITED[case]))
                self.assert_outcome(case, done)
                self.assertNotIn("search", done.stdout)

    def test_a_refusal_names_grants_that_are_enough_and_open_no_other_team(self):
        self.prepare()
        for number, (case, grants) in enumerate(documented_grants().items()):
            if not grants or case in NEVER_ADVISE:
                continue
            with self.subTest(case):
                files = self.user(f"u{number}")
                script = "set -o pipefail;" + self.script(LIMITED[case])
                code, screen = self.on_terminal(files, script, NO_COLOR="1")
                self.assertNotEqual(code, 0, screen)
                self.advised(screen, files.name)
                done = self.shell(files, script)
                if case == "rollout status":  # only its records name the replicas' prefixes
                    self.advised(done.stderr, files.name)
                    done = self.shell(files, script)
                self.assertEqual(done.returncode, 0, screen + done.stderr)
                self.stele("get", "/search/password", files=files, code=1)

    def test_the_other_commands_need_the_root_role_or_no_user(self):
        self.prepare()
        team = self.user("team", "readwrite --prefix /shop/")
        self.stele("cert", "issue", "alice", "--role=root")
        for case, error in OF_ROOT.items():
            with self.subTest(case):
                code, screen = self.on_terminal(team, "stele " + case)
                if case != "alarm disarm":  # without an alarm, it changes nothing
                    self.assertNotEqual(code, 0, screen)
                    self.assertRegex(screen, "|".join(filter(None, [error, "root role|its keys"])))
                done = self.shell(self.root / "alice", self.script("stele " + case))
                self.assert_outcome(case, done, error)
            if case == "compaction 2":
                self.run_offline(team)

    def run_offline(self, files):
        for case, error in OFFLINE.items():
            with self.subTest(case):
                self.assert_outcome(case, self.shell(files, self.script("stele " + case)), error)


if __name__ == "__main__":
    main()
