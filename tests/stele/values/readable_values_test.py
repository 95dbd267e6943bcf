"""Decoded values and masks in history, diff and edit. usage: --server STELED"""

import os
import pty
import subprocess

from command_case import CommandCase, main
from etcdctl_cluster import PATIENCE_S

PATRONI = '{"ttl": 30, "postgresql": {"parameters": {"max_connections": %d}, "password": "%s"}}'
SPRING = """\
server: {max-threads: 1, hosts: [a, b]}
spring.profiles.group.live: prod,eu
---
spring: {config: {activate: {on-profile: prod & (eu | !cloud)}}}
server.maxThreads: 2
server: {hosts: [c]}
---
spring.profiles: dev, default
debug: true
"""
SECRET_YAML = """\
url: postgres://a:hunter@db/x
azure: AccountName=x;AccountKey=hunter==
kafka.basic.auth.user.info: user:hunter
encrypt.key: hunter
api-keys:
- hunter
tokens: {ci: hunter}
password:
  prod: hunter
headers: {Authorization: Bearer hunter}
token-service:
  max_tokens: visible
"""
SECRET_FILES = [
    SECRET_YAML, "requirepass hunter\nmasterauth hunter\nbind visible",
    "<a><password>hunter</password></a>\n<token>\n hunter\n</token>\n<c>visible</c>",
    '{"r":{"auth":"hunter"},"tokens":{"ci":"hunter"},"a":["--password","hunter","visible"]}']


def changed_lines(diff):
    return [line for line in diff.splitlines()
            if line[:1] in ("+", "-") and not line.startswith(("+++", "---"))]


def field(number, content):
    return bytes([number << 3 | 2, len(content)]) + content


class ValuesTest(CommandCase):
    def on_terminal(self, *words):
        self.environment["NO_COLOR"] = "1"
        terminal, output_side = pty.openpty()
        self.addCleanup(os.close, terminal)
        process = self.start(*words, stdout=output_side)
        self.addCleanup(os.close, output_side)
        self.assertEqual(process.wait(PATIENCE_S), 0)
        os.write(output_side, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(terminal, 1 << 16)
        return shown.decode()

    def test_a_terminal_gets_fields_and_masks_and_a_script_does_not(self):
        first = self.put("/config", PATRONI % (100, "hunter2"))
        self.put("/config", PATRONI % (200, "hunter3"))
        diff = ["diff", "/config", "--from", first]
        self.assertEqual(changed_lines(self.on_terminal(*diff)),
                         ['-      "max_connections": 100', '+      "max_connections": 200',
                          '-    "password": "********"', '+    "password": "********"'])
        self.assertIn('+    "password": "hunter3"', self.on_terminal(*diff, "--show-secrets"))
        self.assertEqual(changed_lines(self.stele(*diff, "--show-secrets")),
                         ["-" + PATRONI % (100, "hunter2"), "+" + PATRONI % (200, "hunter3")])
        self.assertNotIn("hunter", self.stele("history", "/config", "--diff", "--decode"))

    def apply(self, name, text, *flags, code=0):
        (self.directory / name).write_text(text)
        return self.stele("apply", "-f", self.directory / name, *flags, code=code)

    def test_apply_masks_by_name_on_a_terminal(self):
        (self.directory / "a.env").write_text(
            "SECRET_KEY_BASE=hunter\nAPP_KEY=hunter\nDB_PASSWORD_PROD=hunter\nTOKEN_TTL=90\n")
        words = ["apply", "-f", self.directory / "a.env", "--prefix=/c/", "--dry-run"]
        self.assertEqual(changed_lines(self.on_terminal(*words)), 3 * ["+********"] + ["+90"])
        self.assertEqual(changed_lines(self.stele(*words, "--show-secrets")),
                         3 * ["+hunter"] + ["+90"])

    def test_keys_of_common_programs_are_masked(self):
        for line in ["client-key-data: hunter", "PresharedKey = hunter", 'psk="hunter"',
                     "ssh_key: hunter"]:
            self.put("/file", line + "\nPublicKey = visible\n")
            shown = self.stele("get", "/file", "--decode")
            self.assertNotIn("hunter", shown)
            self.assertIn("visible", shown)

    def test_secrets_are_masked_in_keys_and_in_whole_files(self):
        first = self.revision()
        self.apply("a.yaml", SECRET_YAML, "--prefix=/c/")
        outputs = [self.stele("get", "--prefix", "/c/", "--decode")]
        for words in ["diff", "--from", first], ["history"], ["revert", "--to", first, "--yes"]:
            outputs.append(self.on_terminal(*words, "--prefix=/c/"))
        for text in SECRET_FILES:
            self.put("/file", text)
            outputs.append(self.stele("get", "/file", "--decode"))
        for shown in outputs:
            self.assertNotIn("hunter", shown)
            self.assertIn("visible", shown)

    def test_apply_prints_only_keys_into_a_pipe(self):
        self.put("/c/a", "hunter")
        self.put("/c/b", "hunter")
        flags = ["--prefix=/c/", "--prune"]
        shown = self.apply("a.yaml", "a: hunter2\nc: hunter\n", *flags)
        self.assertIn("change /c/a\ndelete /c/b\ncreate /c/c\n", shown)
        self.assertNotIn("hunter", shown + self.apply("a.yaml", "a: !hunter x\n", *flags, code=3))

    def test_a_profile_replaces_the_active_profile_and_a_list_by_index(self):
        self.apply("a.yml", "spring.profiles.active: dev\nhosts: [a, b]\ndbs: [{x: 1, y: 1}]\n---\n"
                   "spring.profiles: prod\nhosts[0]: c\ndbs[0].x: 2\n",
                   "--prefix=/c/", "--profile=prod")
        self.assertEqual(self.values("/c/"), {b"/c/spring.profiles.active": b"prod",
                                              b"/c/hosts/0": b"c", b"/c/dbs/0/x": b"2"})

    def test_apply_reads_spring_profiles(self):
        words = ["shop.yml", SPRING, "--prefix=/c/", "--prune"]
        group = {b"/c/spring.profiles.group.live": b"prod,eu"}
        self.assertIn("--profile default", self.apply(*words, code=3))
        self.apply(*words, "--profile=default")
        self.assertEqual(self.values("/c/"), {
            **group, b"/c/debug": b"true", b"/c/server/max-threads": b"1",
            b"/c/server/hosts/0": b"a", b"/c/server/hosts/1": b"b"})
        self.apply(*words, "--profile=live")
        self.assertEqual(self.values("/c/"),
                         {**group, b"/c/server/max-threads": b"2", b"/c/server/hosts/0": b"c"})
        self.assertIn('no profile "prd"', self.apply(*words, "--profile=prd", code=3))
        for text, error in [(SPRING.replace("(", ""), "must be a profile"),
                            ("spring.config.activate.on-cloud-platform: a", "cloud platform")]:
            self.assertIn(error, self.apply("shop.yml", text, "--prefix=/c/", "--profile=default",
                                            code=3))

    def test_get_decodes_on_request(self):
        self.put("/config", PATRONI % (100, "hunter2"))
        self.assertIn("hunter2", self.on_terminal("get", "/config"))
        self.assertIn('\n    "password": "********"\n', self.stele("get", "/config", "--decode"))
        self.assertIn("hunter2", self.stele("get", "/config", "--decode", "--show-secrets"))

    def test_current_kubernetes_kinds_have_field_names(self):
        def decoded(version, kind, body):
            self.put("/o", b"k8s\0" + field(1, field(1, version) + field(2, kind)) + field(2, body))
            return self.stele("get", "/o", "--decode")

        if "nodeName" not in decoded(b"v1", b"Pod", field(2, field(10, b"n"))):
            self.skipTest("stele was built without Kubernetes' API")
        self.assertIn("timeZone: UTC", decoded(b"batch/v1", b"CronJob", field(2, field(8, b"UTC"))))
        self.assertIn("addressType: IPv4",
                      decoded(b"discovery.k8s.io/v1", b"EndpointSlice", field(4, b"IPv4")))

    def test_the_table_masks_secrets_and_keeps_text_in_any_script(self):
        texts = ["می\u200cخواهم", "数据库的连接池大小在工作日的高峰时段是二十", "👩\u200d💻"]
        for number, text in enumerate(texts):
            self.put(f"/app/{number}", text)
        self.put("/app/db/password", "hunter2")
        table = self.on_terminal("history", "--prefix", "/app/")
        self.assertEqual([line.split()[-1] for line in table.splitlines()[1:5]],
                         ["********", *reversed(texts)])

    def test_field_names_come_from_a_file(self):
        (self.directory / "w.proto").write_text(
            'syntax = "proto2"; package example.shop.v1;'
            "message Widget { optional string colour = 2; }")
        subprocess.run(["protoc", "-o", "w.pb", "w.proto"], cwd=self.directory, check=True)
        kind = field(1, field(1, b"shop.example.com/v1") + field(2, b"Widget"))
        for colour in (b"red", b"blue"):
            revision = self.put("/w", b"k8s\0" + kind + field(2, field(2, colour)))
        diff = ["diff", "/w", "--from", revision - 1, "--decode", "--show-secrets"]
        self.assertEqual(changed_lines(self.stele(*diff)), ["-2: red", "+2: blue"])
        self.assertEqual(changed_lines(self.stele(*diff, "--descriptors", self.directory / "w.pb")),
                         ["-colour: red", "+colour: blue"])
        self.assertIn("is not a descriptor set",
                      self.stele(*diff, "--descriptors", self.directory / "w.proto", code=3))
        self.assertIn("kubectl edit", self.stele("edit", "/w", "--decode", code=1))

    def test_json_is_edited_indented_and_checked(self):
        self.put("/config", PATRONI % (100, "pw"))
        self.environment["EDITOR"] = "sed -i '/^      .max_connections/s/100/200/'"
        self.stele("edit", "/config", "--decode", "-m", "more clients")
        expected = {b"/config": (PATRONI % (200, "pw")).encode()}
        self.assertEqual(self.values("/"), expected)
        self.assertIn("more clients", self.stele("history", "/config"))
        self.environment["EDITOR"] = "sed -i s/30,/30/"
        output = self.stele("edit", "/config", "--decode", code=1)
        self.assertRegex(output, r"invalid at line 3, .* your version is in \S+/value.json")
        self.assertEqual(self.values("/"), expected)
        self.stele("edit", "/config")
        self.assertNotEqual(self.values("/"), expected)


if __name__ == "__main__":
    main()
