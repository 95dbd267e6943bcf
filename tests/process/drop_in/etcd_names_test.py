"""The programs behind links named etcd, etcdctl and etcdutl, and what launchers wait for."""

import json
import os
import pty
import select
import subprocess
from unittest import mock

from drop_in_case import DropInTest, main
from metrics_page import scrape
from waiting import PATIENCE_S, eventually


class EtcdNamesTest(DropInTest):
    def link(self, name):
        path = self.root / name
        if not path.exists():
            path.symlink_to(self.steled if name == "etcd" else self.stele)
        return path

    def test_the_first_line_of_the_version(self):
        self.assertRegex(self.cli("--version", program=self.link("etcd")),
                         r"\Aetcd Version: 3\.7\.\d+\nsteled Version: ")
        self.assertRegex(self.cli("--version", program=self.steled), r"\Asteled Version: ")
        for name in ("etcdctl", "etcdutl"):
            self.assertRegex(self.cli("version", program=self.link(name)),
                             rf"\A{name} version: 3\.7\.\d+\nAPI version: 3\.7\n\Z")
        self.assertRegex(self.cli("version"), r"\Astele version: ")

    def test_the_default_directory(self):
        member = self.daemon().start(self.link("etcd")).wait_for_log()
        self.cli("--endpoints", member.url, "snapshot", "save", "backup")
        self.cli("snapshot", "restore", "backup", program=self.link("etcdutl"))
        self.cli("snapshot", "restore", "backup")
        self.assertEqual({path.parent.name for path in self.root.glob("*/member")},
                         {"m.etcd", "default.etcd", "default.stele"})

    def test_snapshots_have_etcds_format_and_keep_their_revision(self):
        member = self.serving()
        self.cli("--endpoints", member.url, "snapshot", "save", "db", program=self.link("etcdctl"))
        self.assertFalse((self.root / "db").read_bytes().startswith(b"stele"))
        status = json.loads(self.cli("snapshot", "status", "db", "-w", "json",
                                     env={"STELE_ETCDCTL_OUTPUT": "3.7"}))
        self.assertEqual(status["version"], "3.7.0")
        for program, is_raised in (self.link("etcdutl"), False), (self.stele, True):
            data_dir = f"--data-dir=restored-{is_raised}"
            self.cli("snapshot", "restore", "db", data_dir, program=program)
            self.cli("snapshot", "save", data_dir, "again")
            status = json.loads(self.cli("snapshot", "status", "again", "-w", "json"))
            self.assertEqual(status["revision"] > 1_000_000_000, is_raised)

    def test_a_change_of_name_does_not_hide_the_data(self):
        member = self.serving()
        self.expect_put(member.url)
        member.stop()
        member.start(self.link("etcd")).wait_for_log()
        self.assertEqual(self.cli("--endpoints", member.url, "get", "k"), "k\nv\n")

    def test_the_exit_code_of_a_removed_member(self):
        members = [self.daemon(name) for name in "abc"]
        cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        for member, program in zip(members, (self.steled, self.link("etcd"), self.steled)):
            member.start(program, initial_cluster=cluster, strict_reconfig_check="false")
        for member in members:
            member.wait_for_log()
        on_first = ["--endpoints", members[0].url, "member"]
        listed = json.loads(self.cli(*on_first, "list", "-w", "json"))["members"]
        ids = {each["peerURLs"][0]: f"{each['ID']:x}" for each in listed}
        for member, code in ((members[1], 0), (members[2], 3)):
            self.cli(*on_first, "remove", ids[member.peer_url])
            self.assertEqual(member.exit_code(), code)

    def test_the_levels_and_times_of_the_log(self):
        for program, zone, level, end in ((self.link("etcd"), "UTC", "warn", r"\d{6}Z"),
                                          (self.link("etcd"), "Asia/Tokyo", "warn", r"\d{6}\+0900"),
                                          (self.steled, "UTC", "warning", r"\d{3}\+00:00")):
            with mock.patch.dict(os.environ, TZ=zone):
                member = self.daemon().start(program, unsafe_no_fsync="true").wait_for_log()
            member.stop()
            lines = [json.loads(line) for line in member.log().splitlines()]
            self.assertEqual({line["level"] for line in lines}, {"info", level})
            for line in lines:
                self.assertRegex(line["ts"], rf"^[-\d]{{10}}T[:\d]{{8}}\.{end}$")

    def test_completions_are_for_the_name_of_the_link(self):
        for name in "etcdctl", "etcdutl":
            script = self.cli("completion", "bash", program=self.link(name)) + f"""
                read -r _ _ function _ < <(complete -p {name})
                COMP_WORDS=({name} snaps) COMP_CWORD=1; $function; echo $COMPREPLY"""
            self.assertEqual(self.cli(program="bash", stdin=script), "snapshot\n")
            for shell, line in ("zsh", f"#compdef {name}\n"), ("fish", f"complete -c {name} -f"):
                self.assertIn(line, self.cli("completion", shell, program=self.link(name)))

    def test_a_cluster_is_replaced_host_by_host(self):
        members = [self.daemon(name) for name in "abc"]

        def start(member, token):
            member.start(self.link("etcd"), data_dir=f"{token}-{member.name}",
                         initial_cluster=",".join(f"{m.name}={m.peer_url}" for m in members),
                         initial_cluster_token=token)
        for member in members:
            start(member, "old")
        for member in members:
            member.wait_for_log()
        self.expect_put(members[2].url)
        for member in members:
            member.kill()
            start(member, "new")
            if member is not members[2]:
                self.assertFalse(member.wait_for_log("belongs to another cluster").is_ready())
        for member in members:
            self.assertEqual(self.cli("--endpoints", member.wait_for_log().url, "get", "k"), "")

    def on_a_terminal(self, program, *words):
        """Returns the descriptor from which to read both of its outputs."""
        reader, terminal = pty.openpty()
        self.addCleanup(os.close, reader)
        process = self.enterContext(subprocess.Popen(
            [program, *words], stdin=terminal, stdout=terminal, stderr=terminal))
        self.addCleanup(process.kill)
        os.close(terminal)
        return reader

    def first_output(self, reader):
        self.assertTrue(select.select([reader], [], [], PATIENCE_S)[0])
        return os.read(reader, 4096).decode()

    def test_the_first_line_of_lock_and_elect_is_the_grant(self):
        at = f"--endpoints={self.serving().url}"
        for name, words, first in (("a", ["lock", "a"], "a/"), ("b", ["elect", "b", "v"], "b/"),
                                   ("c", ["elect", "c", "--", "v"], "c/"),
                                   ("d", ["lock", "d", "echo", "runs"], "runs")):
            with self.subTest(words):
                self.cli(at, "put", f"{name}/holder", "")
                etcdctl = self.on_a_terminal(self.link("etcdctl"), at, *words)
                eventually(lambda: len(self.cli(at, "get", f"{name}/", "--prefix",
                                                "--keys-only").split()) == 2, "it does not queue")
                stele = self.on_a_terminal(self.stele, at, "lock", name)
                self.assertIn("waiting, because", self.first_output(stele))
                self.cli(at, "del", f"{name}/holder")
                self.assertRegex(self.first_output(etcdctl), rf"\A{first}")

    def test_the_serving_line(self):
        member = self.serving()
        (line,) = [each for each in member.log().splitlines() if '"status":"SERVING"' in each]
        self.assertEqual(json.loads(line)["status"], "SERVING")
        member.stop()
        member.start(log_format="console").wait_for_log('"status":"SERVING"')

    def test_the_metrics_of_newer_dashboards(self):
        member = self.serving()
        self.expect_put(member.url)
        page = scrape(member.address)
        self.assertGreater(page.value("etcd_server_apply_duration_seconds_count"), 0)
        self.assertIn("etcd_snap_db_save_total_duration_seconds_count", page.names())
        self.assertEqual(page.value("etcd_cluster_version", cluster_version="3.7"), 1)
        for direction in "receive", "transmit":
            self.assertGreater(page.value(f"process_network_{direction}_bytes_total"), 0)


if __name__ == "__main__":
    main()
