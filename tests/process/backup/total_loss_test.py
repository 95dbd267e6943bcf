"""A secure cluster loses all disks, and its clients go on with the files that they have.

usage: total_loss_test.py --server STELED --minio PROGRAM [TEST...]
"""

import json
import os
import pathlib
import re
import secrets
import shlex
import shutil
import subprocess
import sys
import tarfile
import time
import unittest

from api_server import ApiServer
from archive_case import option
from etcdctl_cluster import JUDGES_SPEED
from secure_clients import SecureClientsTest
from secure_members import Repeater
from storages import Directory, Minio

MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/recovery.md"
GOLDEN = pathlib.Path(__file__).with_name("golden") / "lineage_with_cas.tar.gz"
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"
INTERVAL_S = 10


class TotalLossCase(SecureClientsTest):
    server = option("--server")

    def setUp(self):
        super().setUp()
        self.key = self.root / "backup.key"
        self.key.write_text(secrets.token_hex(32))


class AuthoritiesTest(TotalLossCase):
    def write_golden(self, archive):
        member = self.init()
        for value in "first", "second":
            self.key.write_text(f"the {value} key of the golden archive, which protects nothing")
            self.stele("backup", "enable", "--same-disk", *archive)
            self.stele("put", "k", value)
            self.stele("put", "other", value)
            self.stele("backup", "now")
        member.stop()
        with tarfile.open(GOLDEN, "w:gz") as packed:
            packed.add(self.root / "archive", "archive")

    def test_the_golden_line_gives_its_parents_data_and_the_cas(self):
        archive = [f"file://{self.root}/archive", f"--key-file={self.key}"]
        if os.environ.get("STELE_REWRITE") == "1" and not GOLDEN.exists():
            self.write_golden(archive)
        with tarfile.open(GOLDEN) as packed:
            packed.extractall(self.root)
        self.key.write_text("the second key of the golden archive, which protects nothing")
        (self.root / "env").touch()
        said = self.stele("snapshot", "restore", *archive, "--to=2", files=self.root)
        self.assertRegex(said, r"renewed from \w+ at revision 3.*\nRestored revision 2 ")
        self.assertIn(b"PRIVATE KEY", (self.root / "default.stele/pki/state").read_bytes())

    def test_verify_notices_deleted_cas(self):
        archive = [f"file://{self.root}/archive", f"--key-file={self.key}"]
        self.init()
        self.stele("backup", "enable", "--same-disk", *archive, "--interval=1h")
        self.assertIn("holds the CAs", self.stele("backup", "now"))
        [folder] = self.root.glob("archive/*/authorities")
        folder.rename(self.root / "deleted")
        folder.touch()  # so that the leader cannot upload them again yet
        self.assertIn("lacks the CAs", self.stele("backup", "verify", code=1))
        self.assertIn("lacks the CAs", self.stele("backup", "verify", *archive, code=1))
        folder.unlink()
        for remedy in ["now"], ["enable", *archive, "--include-cas=false"]:
            self.stele("backup", *remedy)
            for arguments in [], archive:
                self.assertNotIn("CAs", self.stele("backup", "verify", *arguments))

    def test_withdrawn_consent_stays_withdrawn(self):
        archive = [f"file://{self.root}/archive", f"--key-file={self.key}"]
        member = self.init()
        self.stele("backup", "enable", "--same-disk", *archive, "--interval=200ms")
        self.stele("put", "k", "early")
        self.stele("backup", "enable", "--same-disk", *archive, "--include-cas=false")
        member.stop()
        member.wipe()
        (self.root / "env").touch()
        self.stele("snapshot", "restore", *archive, "--to=2", f"--data-dir={member.data_dir}",
                   files=self.root)
        member.start().ready()
        self.stele("backup", "enable", *archive, "--take-over")
        self.assertNotIn("holds the CAs", self.stele("backup", "now"))

    def test_a_snapshot_file_does_not_bring_the_consent_back(self):
        archive = [f"file://{self.root}/archive", f"--key-file={self.key}"]
        member = self.init()
        self.stele("backup", "enable", "--same-disk", *archive, "--interval=200ms")
        self.stele("snapshot", "save", "snapshot")
        self.stele("backup", "enable", "--same-disk", *archive, "--include-cas=false")
        member.stop()
        member.wipe()
        (self.root / "env").touch()
        self.stele("snapshot", "restore", "snapshot", f"--data-dir={member.data_dir}",
                   files=self.root)
        member.start().ready()
        self.assertIn("would upload its CAs",
                      self.stele("backup", "enable", *archive, "--take-over", code=1))
        self.stele("backup", "enable", *archive, "--take-over", "--include-cas=false")
        self.assertNotIn("holds the CAs", self.stele("backup", "now"))

    def test_an_early_point_gets_the_newest_cas_and_revocations_after_consent(self):
        archive = [f"file://{self.root}/archive", f"--key-file={self.key}"]
        member = self.init()
        self.stele("backup", "enable", "--same-disk", *archive, "--interval=200ms",
                   "--include-cas=false")
        self.assertIn("lacks the CAs", self.stele("backup", "enable", "--same-disk", *archive))
        self.assertEqual(list(self.root.glob("archive/*/authorities")), [])
        self.stele("backup", "enable", "--same-disk", *archive, "--include-cas")
        self.stele("user", "add", "app", "--no-password")
        self.stele("user", "grant-role", "app", "root")
        self.stele("put", "k", "early")
        self.stele("cert", "rotate-ca")
        kept, lost = self.issue("app", "kept"), self.issue("app", "lost")
        self.stele("cert", "revoke", lost)
        self.stele("put", "k", "late")
        member.stop()
        member.wipe()
        for path in self.root.glob("archive/*/*/*"):
            self.assertFalse(path.is_file() and b"PRIVATE KEY" in path.read_bytes())

        self.stele("snapshot", "restore", *archive, "--drill", "--data-dir=drill", files=kept)
        self.assertFalse((self.root / "drill/pki").exists())
        self.stele("snapshot", "restore", *archive, "--to=2", "--data-dir", member.data_dir,
                   files=kept)
        member.start().ready()
        self.assertIn("early", self.stele("get", "k", files=kept))
        self.assertNotEqual(self.run_client("stele", "get", "k", files=lost).returncode, 0)
        self.stele("cert", "renew", kept)

    def test_an_early_point_gets_the_newest_users(self):
        archive = [f"file://{self.root}/archive", f"--key-file={self.key}"]
        member = self.init()
        self.stele("backup", "enable", "--same-disk", *archive, "--interval=200ms")
        self.stele("role", "add", "ops")
        for key in "k", "withdrawn":
            self.stele("role", "grant-permission", "ops", "read", key)
        self.stele("cert", "issue", "former", "--role=ops")
        self.stele("user", "add", "app:leaked")
        self.stele("put", "k", "early")
        self.stele("user", "delete", "former")
        self.stele("role", "revoke-permission", "ops", "withdrawn")
        self.stele("user", "delete", "app")
        self.stele("user", "add", "app:fresh")
        self.stele("cert", "issue", "hired", "--role=ops")
        self.stele("put", "k", "late")
        former, hired = self.root / "former", self.root / "hired"
        for flags, admitted, refused in ([], hired, former), (["--old-users"], former, hired):
            member.stop()
            member.wipe()
            said = self.stele("snapshot", "restore", *archive, "--to=2", *flags,
                              f"--data-dir={member.data_dir}", files=hired)
            self.assertEqual(re.findall(r"^  (.*)", said, re.MULTILINE), [
                "removed role ops: read on withdrawn", "changed the password of user app",
                "removed user former", "removed user former: role ops", "added user hired",
                "added user hired: role ops"])
            member.start().ready()
            self.expect_revoked(former)  # by the deletion of its user
            if admitted == former:
                self.stele("cert", "issue", "former")
            self.assertIn("early", self.stele("get", "k", files=admitted))
            self.assertNotEqual(self.run_client("stele", "get", "k", files=refused).returncode, 0)
            self.stele("cert", "renew", admitted)
            self.stele("backup", "enable", *archive, "--take-over")


class RunbookCase(TotalLossCase):
    def configure_as_the_checklist_says(self, members):
        for member in members:
            member.token = self.root / f"{member.name}.token"
            member.flags = ["--init", "--join=" + ",".join(each.address for each in members),
                            f"--join-token-file={member.token}"]

    def run_as_printed(self, member, program, *words):
        if program == "systemctl" and words[0] == "stop":
            member.end()
        elif program == "systemctl":
            member.start()
            if "--no-block" not in words:
                member.ready()
        elif program == ".":
            self.assertEqual(pathlib.Path(words[0]), self.first.root_files / "env")
        elif program == "stele":
            print(self.stele(*words, files=None if member.root_files.exists() else self.root))
        elif program != "mv" or member.data_dir.exists():
            subprocess.run([program, *words], cwd=self.root, check=True)
            if program == "install":
                member.ready()

    def follow_the_manual(self, members, storage, *restore_flags):
        """Runs the printed commands with this test's addresses and paths, and as its user."""
        self.configure_as_the_checklist_says(members)
        (self.root / "env").touch()
        text = MANUAL.read_text().split("## Runbook: a secure cluster")[1].split("\n## ")[0]
        text = re.sub(r"(?s)\*\*From a snapshot:.*?\n(?=\d)", "", text)
        text = re.sub(r"\\\n|runuser -u stele -- |-o stele ", "", text)
        for hosts, line in re.findall(r"(?m)^ +(all|host\d)\$ (.*)", text):
            for member in members if hosts == "all" else [members[int(hosts[-1]) - 1]]:
                flags = restore_flags if "snapshot restore" in line else []
                places = {"s3://bucket/prod": shlex.join([storage.url, *flags]),
                          r"--s3-endpoint \S+ --s3-credentials-file \S+": " ".join(storage.flags),
                          "/etc/stele/backup.key": self.key, "/var/lib/stele/token": member.token,
                          "/var/lib/stele/default": member.data_dir}
                command = line
                for pattern, place in places.items():
                    command = re.sub(pattern, str(place), command)
                self.run_as_printed(member, *shlex.split(command))


class RunbookTest(RunbookCase):
    def check_the_runbook_and_a_reboot(self, *restore_flags):
        storage, members = Directory(self.root), self.cluster(3)
        self.stele("put", "kept", "yes")
        self.stele("backup", "enable", storage.url, "--same-disk", "--key-file", self.key)
        self.follow_the_manual(members, storage, *restore_flags)
        for member in members:
            member.end()
        for member in members:
            member.start()
        for member in members:
            self.assertIn("yes", self.stele("get", "kept", f"--endpoints={member.ready().address}"))
        self.assertIn("restorable", self.stele("backup", "now"))

    def test_the_services_keep_the_data_after_a_reboot(self):
        self.check_the_runbook_and_a_reboot()

    def test_with_new_cas(self):
        self.check_the_runbook_and_a_reboot("--new-cas")

    def test_a_restore_on_every_host_makes_one_cluster(self):
        archive = [f"file://{self.root}/archive", f"--key-file={self.key}"]
        first, second = members = self.cluster(2)
        self.stele("put", "kept", "yes")
        self.stele("backup", "enable", "--same-disk", *archive)
        self.configure_as_the_checklist_says(members)
        (self.root / "env").touch()
        for member in members:
            member.wipe()
        second.start().wait_for_log("Waiting for a token")
        second.stop()  # a start that came too early does not hinder the restore
        for member in members:
            self.stele("snapshot", "restore", *archive, "--data-dir", member.data_dir,
                       files=self.root)
        for member in members:
            member.start().wait_for_log("only on the first host")
        first.wait_for_log("This host starts with its data")
        self.assertFalse(first.is_ready() or second.is_ready())

        second.end()
        copy = second.data_dir.rename(self.root / "copy")
        second.start()
        first.ready()
        second.wipe()
        copy.rename(second.data_dir)
        second.start().wait_for_log(f"{first.address} is a member of cluster")
        self.invite().rename(second.token)
        self.assertEqual(second.wait_for_exit(), 1)
        self.assertIn("the token is still unused", second.log())
        second.wipe()
        self.assertIn("yes", self.stele("get", "kept", files=second.start().ready().root_files))
        self.assertEqual(len(self.listed()), 2)

    def test_no_empty_cluster_starts_beside_data(self):
        first, second = members = [self.init(), self.member()]
        self.stele("put", "kept", "yes")
        first.stop()
        beside = first.data_dir.rename(f"{first.data_dir}.stele")
        self.configure_as_the_checklist_says(members)
        second.start()
        first.start().wait_for_log(f"no new cluster is started, because {beside}")
        self.assertFalse(first.is_ready())
        beside.rename(self.root / "given-up")
        self.assertEqual(self.stele("get", "kept", files=first.ready().root_files), "")


@unittest.skipUnless(shutil.which("kube-apiserver") and shutil.which(option("--minio")),
                     "needs Kubernetes and MinIO; see ./dev test --long")
class KubernetesTest(RunbookCase):
    def test_kubernetes_and_an_agent_return_with_their_files(self):
        storage = Minio(self.root, option("--minio"))
        self.addCleanup(storage.close)
        members = self.cluster(3)
        self.stele("backup", "enable", storage.url, *storage.flags, "--key-file", self.key)
        files = self.issue("kubernetes", "kubernetes")
        api = ApiServer(self.root / "api", None, f"--etcd-cafile={files}/ca.crt",
                        f"--etcd-certfile={files}/client.crt", f"--etcd-keyfile={files}/client.key",
                        servers=",".join(f"https://{each.address}" for each in members))
        self.addCleanup(api.end)
        api.await_ready()
        agent, _ = self.start_agent()
        self.first.wait_until("had the agent", self.host_record)

        def client_files():
            return {path: path.read_bytes() for path in
                    [*files.iterdir(), *self.root.glob("agent/pki/c*")] if path.is_file()}

        def create(number):
            status, _ = api.call("POST", CONFIG_MAPS, {"metadata": {"name": f"c{number}"}})
            return status == 201 and (f"c{number}", time.monotonic())

        def cached_names():
            listed = api.call("GET", f"{CONFIG_MAPS}?resourceVersion=0")[1]
            return {each["metadata"]["name"] for each in listed.get("items", [])}

        before = client_files()
        with Repeater(create) as load:
            time.sleep(2.5 * INTERVAL_S)  # the length of the load
        lost_at = time.monotonic()
        for member in members:
            member.process.kill()
        for member in members:
            member.wipe()

        self.follow_the_manual(members, storage)
        self.assertEqual(len(self.listed()), 3)
        api.await_ready()
        self.first.wait_until("took a write", lambda: create("-after"))
        stored = set(re.findall(r"default/(.*)", self.stele(
            "get", "--prefix", "--keys-only", "/registry/configmaps/default/")))
        self.first.wait_until("refilled the watch cache", lambda: cached_names() == stored)
        record = json.loads(self.stele("get", "/stele/fleet/hosts/h1/agent", "-w", "json"))
        for each in record.get("kvs", []):
            self.stele("lease", "revoke", f"{each['lease']:x}")
        self.first.wait_until("had the agent again", self.host_record)
        self.assertIsNone(agent.poll())
        self.assertEqual(client_files(), before)
        written = dict(filter(None, load.results))
        lost = [at for name, at in written.items() if name not in stored]
        window = lost_at - min(lost, default=lost_at)
        print(f"lost {len(lost)} of {len(written)} objects, those of the last {window:.1f} s")
        self.assertLess(len(lost), len(written))
        if JUDGES_SPEED:
            self.assertLessEqual(window, INTERVAL_S)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[5:])
