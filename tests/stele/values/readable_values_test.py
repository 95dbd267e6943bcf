"""Decoded values and masks in history, diff and edit. usage: --server STELED"""

import os
import pty
import subprocess

from command_case import CommandCase, main
from etcdctl_cluster import PATIENCE_S

PATRONI = '{"ttl": 30, "postgresql": {"parameters": {"max_connections": %d}, "password": "%s"}}'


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
        self.assertEqual(changed_lines(self.stele(*diff)),
                         ["-" + PATRONI % (100, "hunter2"), "+" + PATRONI % (200, "hunter3")])
        self.assertNotIn("hunter", self.stele("history", "/config", "--diff", "--decode"))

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
        diff = ["diff", "/w", "--from", revision - 1, "--decode"]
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
