"""A refusal names all grants that the command needs, and no others. usage: --server STELED"""

import os
import pty
import re
import shlex
import subprocess

from command_case import SERVER
from delivery_case import PATIENCE_S, DeliveryCase, main

ROOT, USER = "--user=root:pw", "--user=app:pw"
WEB = "/skydns/internal/fleet/web/"


class LeastPrivilegeTest(DeliveryCase):
    def setUp(self):
        super().setUp()
        self.put_all(pool="1")
        self.put(WEB + "a", '{"host":"127.0.0.1","port":81}')
        for name in "root", "app":
            self.call("auth/user/add", name=name, password="pw")
            self.call("auth/role/add", name=name)
            self.call("auth/user/grant", user=name, role=name)
        self.call("auth/enable")

    def grant(self, refusal, *expected):
        """Runs the commands in a refusal."""
        asked = re.findall(r"stele role grant-permission ROLE ([^\r\n]*)", refusal)
        self.assertCountEqual(asked, expected, refusal)
        for words in asked:
            self.stele(ROOT, "role", "grant-permission", "app", *shlex.split(words))

    def grant_for(self, words, *expected):
        self.grant(self.stele(USER, *words, code=1), *expected)

    def on_terminal(self, words, lines):
        terminal, inner = pty.openpty()
        subprocess.run([SERVER.parent / "stele", USER, *words], env=self.environment,
                       stderr=inner, timeout=PATIENCE_S, check=False)
        os.close(inner)
        with os.fdopen(terminal) as screen:
            return "".join(screen.readline() for _ in range(lines))

    def test_a_replica_needs_one_round_of_grants(self):
        (self.root / "t").write_text("{{key pool}}{{#service web}} {{port}}{{/service web}}")
        render = ["render", "--prefix=/c/", "--prefix=/d/", "--rollout=r",
                  f"{self.root}/t:{self.root}/out"]
        self.grant_for(render, "read --prefix /c/", "read --prefix /d/", f"read --prefix {WEB}",
                       "readwrite --prefix /stele/rollouts/r/")
        self.follow(USER, *render)
        self.wait_for("1 81", "out")
        self.stele(ROOT, "put", WEB + "b", '{"host":"127.0.0.1","port":82}')
        self.wait_for("1 81 82", "out")

    def test_one_service_is_listed_watched_and_registered(self):
        self.grant_for(["service", "list", "web"], f"read --prefix {WEB}")
        self.assertIn(":81", self.stele(USER, "service", "list", "web"))
        self.follow(USER, "service", "watch", "web")
        self.wait_for("+ 127.0.0.1:81")
        register = ["service", "register", "web", "127.0.0.1:82", "--check=true"]
        self.grant_for([*register, "--", "touch", self.root / "ran"], f"readwrite --prefix {WEB}",
                       "read --prefix /stele/health/hosts/")
        self.assertFalse((self.root / "ran").exists())
        self.follow(USER, *register)
        self.wait_for("+ 127.0.0.1:82")

    def test_an_instance_must_be_able_to_see_the_drain_of_its_host(self):
        self.stele(ROOT, "role", "grant-permission", "app", "readwrite", "--prefix", WEB)
        self.grant_for(["service", "register", "web", "127.0.0.1:82", "--", "touch",
                        self.root / "ran"], "read --prefix /stele/health/hosts/")
        self.assertFalse((self.root / "ran").exists())
        self.assertNotIn(":82", self.stele(USER, "history", "--prefix", WEB, "--show-secrets"))

    def test_a_deployer_reads_only_its_rollout_and_is_refused_before_it_writes(self):
        self.follow(ROOT, "exec", "--prefix=/c/", "--rollout=r", "--min-healthy=0s", "sleep", 100)
        self.wait_for("starts with")
        (self.root / "c.yaml").write_text("pool: 2")
        apply = ["apply", "-f", self.root / "c.yaml", "--prefix=/c/"]
        self.assertIn("readwrite --prefix /c/", self.stele(USER, *apply, code=1))
        self.grant_for([*apply, "--rollout=r"], "readwrite --prefix /c/",
                       "read --prefix /stele/rollouts/r/")
        self.assertIn("--rollout NAME", self.stele(USER, *apply, "--wait", code=1))
        self.assertEqual(self.stele(USER, "get", "/c/pool"), "/c/pool\n1\n")
        self.stele(USER, *apply, "--rollout=r")
        self.grant_for(["history", "/other"], "read /other")

    def test_the_commands_of_etcdctl_advise_only_a_terminal(self):
        for words, expected in [(["put", "--", "-a $b", "1"], "readwrite -- '-a $b'"),
                                (["del", "a", "c"], "readwrite a c"),
                                (["get", "--from-key", "x"], "read --from-key x")]:
            self.assertEqual(self.stele(USER, *words, code=1),
                             "Error: etcdserver: permission denied\n")
            self.grant(self.on_terminal(words, 2), expected)
            self.stele(USER, *words)
        self.grant(self.on_terminal(["watch", "k"], 3), "read k")


if __name__ == "__main__":
    main()
