"""Users, roles and permissions: stele prints what etcdctl prints. See transcript.py."""

import tempfile
import unittest

from transcript import Transcript, suite_of

OUTPUTS = ("simple", "fields", "json", "protobuf")


class Auth(Transcript):
    def fresh_users(self):
        """No users and no roles but what the cases before have left is gone."""
        self.fresh()
        for side in (self.theirs, self.ours):
            side.run(["--user", "root:r", "auth", "disable"])
            for kind in ("user", "role"):
                for name in side.run([kind, "list"])[0].decode().split():
                    side.run([kind, "delete", name])

    def test_users(self):
        self.fresh_users()
        self.same("user", "list")
        for number, output in enumerate(OUTPUTS):
            name = f"user{number}"
            self.same("user", "add", name + ":secret", "-w", output)
            self.same("user", "add", name + ":secret", "-w", output)
            self.same("user", "get", name, "-w", output)
            self.same("user", "passwd", name, "--interactive=false", "-w", output, stdin=b"x\n")
            self.same("role", "add", "r" + name, "-w", output)
            self.same("user", "grant-role", name, "r" + name, "-w", output)
            self.same("user", "get", name, "-w", output)
            self.same("user", "get", name, "--detail", "-w", output)
            self.same("user", "list", "-w", output)
            self.same("role", "list", "-w", output)
            self.same("user", "revoke-role", name, "r" + name, "-w", output)
            self.same("user", "delete", name, "-w", output)
            self.same("role", "delete", "r" + name, "-w", output)
        self.same("user", "add", "n", "--no-password")
        self.same("user", "add", "a:b:c")
        self.same("user", "add", "flagged", "--new-user-password=pw")
        self.same("user", "add", "piped", "--interactive=false", stdin=b"secret\n")
        self.same("user", "list")

    def test_roles(self):
        self.fresh_users()
        for output in OUTPUTS:
            name = "role-" + output
            self.same("role", "add", name, "-w", output)
            for words in (["read", "a"], ["write", "b", "c"], ["readwrite", "m", "--prefix"],
                          ["read", "x", "--from-key"], ["read", "", "--prefix"], ["read", ""],
                          ["READ", "z", ""], ["write", "p", "--prefix"], ["readwrite", "b", "c"]):
                self.same("role", "grant-permission", name, *words, "-w", output)
            self.same("role", "get", name, "-w", output)
            for words in (["a"], ["b", "c"], ["m", "--prefix"], ["x", "--from-key"],
                          ["", "--prefix"], ["nothing"]):
                self.same("role", "revoke-permission", name, *words, "-w", output)
            self.same("role", "get", name, "-w", output)
        self.same("role", "list")

    def test_errors(self):
        self.fresh_users()
        for words in (["user", "add"], ["user", "add", "a", "b"], ["user", "add", ":x"],
                      ["user", "delete"], ["user", "delete", "none"], ["user", "get"],
                      ["user", "get", "none"], ["user", "get", "none", "--detail"],
                      ["user", "passwd"], ["user", "grant-role", "a"],
                      ["user", "grant-role", "none", "none"], ["user", "revoke-role", "a"],
                      ["user", "revoke-role", "none", "none"], ["role", "add"],
                      ["role", "get"], ["role", "get", "none"], ["role", "delete"],
                      ["role", "delete", "none"],
                      ["role", "grant-permission", "a", "read"],
                      ["role", "grant-permission", "a", "bad", "k"],
                      ["role", "grant-permission", "none", "read", "k"],
                      ["role", "grant-permission", "a", "read", "k", "--prefix", "--from-key"],
                      ["role", "revoke-permission", "a"],
                      ["role", "revoke-permission", "none", "k"], ["role", "list", "-w", "table"],
                      ["user", "list", "-w", "table"], ["auth", "enable"]):
            self.same(*words)
        for words in ("user list", "role list", "auth enable", "auth disable"):
            self.same_as_etcdctl(*words.split(), "x")

    def test_who_may(self):
        self.fresh_users()
        self.both("user", "add", "root:r")
        self.both("user", "add", "u:u")
        self.both("role", "add", "a")
        self.both("role", "grant-permission", "a", "readwrite", "a")
        self.both("user", "grant-role", "u", "a")
        self.same("user", "add", "w", "--interactive=false", stdin=b" w \r\n")
        self.same("auth", "enable", "-w", "table")  # makes the role root
        for words in (["get", "a"], ["put", "a", "1"], ["user", "list"], ["auth", "disable"]):
            self.same(*words)
        for user in ("u:wrong", "nobody:x"):
            self.same("--user", user, "get", "a")
        for user in ("u:u", "root:r"):
            for words in (["put", "a", "1"], ["put", "b", "1"], ["get", "a", "b"],
                          ["user", "list"], ["user", "get", "u"], ["role", "get", "a"],
                          ["user", "delete", "root"], ["role", "delete", "root"],
                          ["user", "revoke-role", "root", "root"]):
                self.same("--user", user, *words)
        self.same("--user", "u:u", "watch", "b")
        self.same("--user", "w:w", "get", "a")
        self.same("--user", "root", "--password", "r", "get", "a")
        self.same("--user", "root", "--password", "wrong", "get", "a")
        self.same("get", "a", environment={"ETCDCTL_USER": "u:u"})
        with tempfile.TemporaryDirectory() as directory:
            for user, code in (("u:u", 1), ("root:r", 0)):
                done = self.ours.run(["--user", user, "snapshot", "save", directory + "/" + user])
                self.assertEqual(code, done[2], done)
        self.same("--user", "root:r", "auth", "disable")
        self.same("--user", "root:r", "get", "a")  # nobody has to log in any more
        self.same("get", "a")


def load_tests(_loader, _tests, _pattern):
    return suite_of(Auth)


if __name__ == "__main__":
    unittest.main()
