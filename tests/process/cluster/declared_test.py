"""Pods compare their cluster with what the chart declares (docs/helm.md).

usage: declared_test.py --server STELED [TEST...]
"""

import os
import pathlib
import subprocess
import sys
import unittest
from unittest import mock

from members import MembersTest, start_all
from name_server import RECORDS, use_own_name_server
from start_test import StartCase
from stopped_thread import stopped_thread

SIZE = "_replicas._tcp.store-size.test"


class DeclaredCase(StartCase):
    def declare(self, path, text):
        (self.root / "next").write_text(text)
        (self.root / "next").replace(self.root / path)

    def at(self, pod, *words):
        return subprocess.run(
            [pathlib.Path(self.server).parent / "stele", f"--endpoints={pod.address}",
             "--command-timeout=30s", *words],
            capture_output=True, text=True, timeout=90, check=False)

    def await_status(self, pod, text, *flags):
        pod.wait_until(f"reported {text}", lambda: text in self.at(pod, "status", *flags).stdout)


class SizeTest(DeclaredCase):
    def running(self, size):
        self.declare("size-record", SIZE + ".")
        RECORDS[SIZE] = [size]
        pods = self.pods(f"--declared-dir={self.root}", size=size)
        start_all(pods)
        pods[0].fill("k", 1)
        self.await_status(pods[0], f"can lose {(size - 1) // 2}" if size > 2 else "healthy")
        return pods

    def stop(self, pods):
        for pod in pods:
            pod.process.terminate()
        for pod in pods:
            pod.wait_for_exit()

    def expect_members(self, pod, count):
        pod.fill("later", 1)
        self.assertEqual(pod.count("k"), 1)
        self.assertEqual(len(pod.call("cluster/member/list")["members"]), count)

    def test_a_majority_leaves_at_once_with_the_leader(self):
        first, *others = self.running(3)
        others[-1].take_leadership([first, others[0]])
        RECORDS[SIZE] = [1]
        self.stop(others)
        self.expect_members(first, 1)

    def test_they_wait_for_a_late_size(self):
        first, *others = self.running(3)
        for pod in others:
            pod.process.terminate()
        # One may have stopped before the other had its signal.
        first.wait_until("had a pod waiting", lambda: any(
            "in case DNS is late" in pod.log() for pod in others))
        first.fill("meanwhile", 1)
        RECORDS[SIZE] = [1]
        for pod in others:
            pod.wait_for_exit()
        self.expect_members(first, 1)

    def test_a_pod_that_the_quorum_needs_waits_until_another_is_back(self):
        first, needed, down = self.running(3)
        down.end()
        needed.process.terminate()
        needed.wait_for_log("size is 3 in DNS; other voters: 1 running, 0 stopping, 1 silent; wait")
        first.fill("meanwhile", 1)
        down.start().ready()
        needed.wait_for_log("2 running, 0 stopping, 0 silent; this pod stays a member")
        needed.wait_for_exit()
        self.expect_members(first, 3)

    def test_a_pod_sees_that_another_is_stopping(self):
        first, second, third, *down = self.running(5)
        for pod in down:
            pod.end()
        third.process.terminate()
        third.wait_for_log("in case DNS is late")
        second.process.terminate()
        second.wait_for_log("1 running, 1 stopping, 2 silent; waiting")
        RECORDS[SIZE] = [1]
        for pod in second, third:
            pod.wait_for_exit()
        self.expect_members(first, 1)

    def test_the_wait_for_the_size_ends(self):
        first, last = self.running(2)
        last.patience_s += 35
        last.stop()
        self.assertRegex(last.log(), "(?s)in case DNS is late.*this pod stays a member")
        last.start().ready()
        self.expect_members(first, 2)

    def remove(self, pod, at):
        at.call("cluster/member/remove", ID=pod.call("maintenance/status")["header"]["member_id"])
        pod.wait_for_log("stopping: the member has been permanently removed")

    def test_a_signal_that_comes_with_the_removal_is_not_lost(self):
        first, _, last = self.running(3)
        with stopped_thread(last.process.pid):
            last.process.terminate()
            self.remove(last, at=first)
        last.wait_for_exit()
        self.expect_members(first, 2)

    def test_a_surplus_pod_returns_only_when_the_size_grows(self):
        first, early, late = self.running(3)
        RECORDS[SIZE] = [1]
        self.stop([early])
        late.wait_for_log("beyond the chart's size")
        self.stop([late])
        late.start().wait_for_log("beyond the chart's size")
        self.expect_members(first, 1)
        RECORDS[SIZE] = [3]
        late.ready()
        self.expect_members(late, 2)

    def test_a_pod_that_is_down_is_removed_too(self):
        pods = self.running(5)
        pods[3].end()
        RECORDS[SIZE] = [2]
        self.stop([pods[2], pods[4]])
        self.expect_members(pods[0], 2)

    def test_pods_that_have_just_gone_down_are_removed_first(self):
        first, *surplus = self.running(5)
        first.take_leadership(surplus)
        # The member list is in this order, so a running pod comes first in it.
        _, stopped, *down = sorted(
            surplus, key=lambda pod: int(pod.call("maintenance/status")["header"]["member_id"]))
        RECORDS[SIZE] = [1]
        for pod in down:
            pod.process.kill()
        self.stop([stopped])
        self.expect_members(first, 1)

    def test_a_restart_removes_nobody(self):
        first, _, last = self.running(3)
        for ports in [3], [], None, [1, 3]:
            RECORDS[SIZE] = ports
            self.stop([last])
            self.assertIn("this pod stays a member", last.log())
            self.assertNotIn("in case DNS is late", last.log())
            self.expect_members(first, 3)
            last.start().ready()

    def test_they_wait_for_the_pod_that_stays(self):
        first, *others = self.running(3)
        first.stop()
        RECORDS[SIZE] = [1]
        for pod in others:
            pod.process.terminate()
        self.assertRaises(subprocess.TimeoutExpired, others[0].process.wait, 25)
        first.start("--replicas=1")
        self.stop(others)
        self.expect_members(first, 1)


class PasswordTest(DeclaredCase):
    def with_password(self, size, *flags):
        self.declare("first", "one")
        pods = self.pods("--bcrypt-cost=4", f"--initial-root-password-file={self.root}/first",
                         *flags, size=size)
        for pod in pods:
            pod.start()
        return [pod.ready() for pod in pods]

    def expect_password(self, pod, right, wrong):
        pod.call("auth/authenticate", name="root", password=right)
        self.assertIn("authentication failed",
                      self.at(pod, f"--user=root:{wrong}", "get", "k").stderr)

    def test_an_edited_secret_is_applied(self):
        (pod,) = self.with_password(1, f"--declared-dir={self.root}")
        self.declare("first", "")
        pod.wait_for_log("must have one line")
        self.declare("first", "two\r\n")
        self.expect_password(pod, "two", "one")

    def test_a_pod_with_the_former_secret_does_not_bring_its_password_back(self):
        first, _, last = self.with_password(3, f"--declared-dir={self.root}")
        self.declare("second", "two")
        last.end()
        last.start(f"--initial-root-password-file={self.root}/second").ready()
        self.expect_password(last, "two", "one")
        first.end()
        first.start().ready()
        self.await_status(first, "store-0: root's password is not", "--user=root:two")
        self.expect_password(first, "two", "one")

    def test_a_difference_from_before_the_upgrade_is_only_reported(self):
        (pod,) = self.with_password(1)
        pod.end()
        self.declare("first", "two")
        pod.start(f"--declared-dir={self.root}").ready()
        self.await_status(pod, "root's password is not", "--user=root:one")
        self.declare("first", "three")
        self.await_status(pod, "healthy", "--user=root:three")


class BackupTest(DeclaredCase):
    @mock.patch.dict(os.environ, HELM_SYNC="1")
    def test_a_new_store_is_not_healthy_without_its_backup(self):
        self.declare("backup-url", f"file://{self.root}/archive/")
        (pod,) = self.pods(f"--declared-dir={self.root}", size=1)
        pod.start().ready()
        for folder, text in ("other", "does not use"), ("archive", "healthy"):
            self.at(pod, "backup", "enable", f"file://{self.root}/{folder}", "--same-disk",
                    "--unencrypted").check_returncode()
            self.await_status(pod, text)
        self.declare("backup-key", "key")
        self.await_status(pod, "does not use")
        pod.end()
        pod.wipe()
        pod.start().ready()
        self.assertIn("the URL has another archive",
                      self.at(pod, "backup", "enable", f"file://{self.root}/archive").stderr)
        status = self.at(pod, "status")
        self.assertIn("the data is in the archive", status.stdout)
        self.assertNotEqual(status.returncode, 0)


if __name__ == "__main__":
    use_own_name_server()
    MembersTest.server = os.path.abspath(sys.argv[2])
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]], verbosity=2)
