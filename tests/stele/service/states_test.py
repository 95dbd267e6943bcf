"""The states, tags and drains of instances. usage: --server STELED"""

import json
import shlex
import signal
import socket
import subprocess
import unittest

from etcdctl_cluster import dying_with_parent
from service_case import PATIENCE_S, RECORDS, REPORTS, SERVER, ServiceCase, main

A, B, C = "192.0.2.1:80", "192.0.2.2:80", "192.0.2.1:5432"
CHECKED = ("--check=test -e ok || { echo no disk >&2; false; }", "--check-interval=50ms")
HOST = f"--host={socket.gethostname()}"
NAMED_HOST = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"']


class StatesTest(ServiceCase):
    def findings(self):
        status = json.loads(self.stele("status", "-wjson"))
        return [each["subject"] for each in status["findings"] if each["kind"] == "service-down"]

    def test_an_instance_goes_through_its_states(self):
        self.follow("service", "watch", "web", "--all")
        self.wait_for('there is no service "web"')
        wrapper = self.register(A, *CHECKED, "--", "sleep", 100, state="starting")
        (self.root / "ok").touch()
        self.wait_for("ready 192.0.2.1:80 192-0-2-1-80.web: its check passes")
        ready = self.instances()[A]
        self.assertEqual(self.findings(), [])
        (self.root / "ok").unlink()
        self.wait_for("failing 192.0.2.1:80")
        self.assertNotEqual(self.wait_for_state(A, "failing", "the check failed")["since"],
                            ready["since"])
        self.wait_for("the check failed: no disk")
        self.assertNotIn("no disk", str(self.values("/stele/")))
        self.assertEqual(self.values(RECORDS), {})
        self.assertIn("no instance is ready (1 failing)", self.stele("service", "list", "web"))
        self.assertEqual(self.findings(), ["web"])
        self.assertIn("but 1 service is down", self.stele("status"))
        wrapper.terminate()
        self.wait_for_state(A, "stopped", "its program was stopped")
        self.wait_for("stopped 192.0.2.1:80")
        self.assertEqual(self.findings(), [])

    def test_an_instance_that_has_gone_says_how(self):
        self.register(A).kill()
        self.stele("service", "register", "db", C, "--", "sh", "-c", "exit 3", code=3)
        self.stele("service", "register", "job", B, "--", "true")
        self.wait_for_state(A, "expired")
        self.wait_for_state(C, "stopped", "its program has ended: exit status 3")
        self.wait_for_state(B, "stopped", "its program has ended: exit status 0")
        self.assertEqual(self.findings(), ["db", "job", "web"])
        self.put("later", "")
        self.stele("compaction", self.revision(), "--physical")
        self.assertEqual(self.findings(), ["db", "job", "web"])
        self.stele(*shlex.split(self.instances()[B]["reason"].split("stele ")[1]))
        sibling = self.register("192.0.2.3:1", service="db")
        sibling.terminate()
        sibling.wait(PATIENCE_S)
        wrapper = self.register(A)
        wrapper.terminate()
        wrapper.wait(PATIENCE_S)
        self.assertEqual(self.findings(), ["db"])

    def test_the_status_finds_other_domains(self):
        self.follow("service", "register", "web", A, "--domain=test.example", *CHECKED)
        self.eventually(lambda: self.findings() == ["web.test.example"])

    def test_a_record_without_a_report_has_the_time_of_its_write(self):
        self.put(RECORDS + "web/a", '{"host":"192.0.2.1","port":80}')
        self.assertRegex(self.instances()[A]["since"], r"^\d{4}-")

    def test_tags_select_and_misspelt_names_get_a_hint(self):
        self.register(A, "--tag=Canary, eu", "--meta=note=a=b, c", "--weight=5")
        self.register(B, "--tag=eu")
        listed = json.loads(self.stele("service", "list", "--tag=eu", "--tag=canary", "-wjson"))
        self.assertEqual([(each["tags"], each["meta"], each["weight"]) for each in listed],
                         [(["canary", "eu"], {"note": "a=b, c"}, 5)])
        self.assertEqual(list(self.instances("canary.web")), [A])
        self.follow("service", "watch", "web", "--tag=canary")
        self.wait_for("+ " + A)
        self.assertNotIn("+ " + B, self.read("log"))
        self.assertIn("did you mean web?", self.stele("service", "list", "wbe"))
        self.assertIn("did you mean canary?", self.stele("service", "list", "web", "--tag=canry"))

    def test_bad_tags_metadata_and_weights_are_refused(self):
        for flag, text in [("--tag=v1.2", "DNS name"), ("--meta=a", "NAME=VALUE"),
                           ("--meta=a b=c", "name of metadata"), ("--meta=a=b\nc", "one line"),
                           ("--meta=a=\udcff", "UTF-8"), ("--weight=0", "from 1 to 65535"),
                           ("--tag=" + ",".join(map(str, range(65))), "at most 64")]:
            self.assertIn(text, self.stele("service", "register", "web", A, flag, code=128))
        self.assertEqual(self.revision(), 1)

    def test_a_failing_instance_leaves_while_the_store_refuses_puts(self):
        (self.root / "ok").touch()
        self.register(A, *CHECKED)
        member = self.call("maintenance/status")["header"]["member_id"]
        self.call("maintenance/alarm", action="ACTIVATE", memberID=member, alarm="NOSPACE")
        (self.root / "ok").unlink()
        self.eventually(lambda: not self.values(RECORDS))


class DrainTest(ServiceCase):
    def in_rotation(self):
        return sorted(json.loads(value)["Addr"] for value in self.values(RECORDS).values())

    def test_a_drain_outlives_the_program_and_the_store(self):
        wrapper = self.register(A, "--", "sleep", 100)
        self.register(B)
        self.stele("service", "drain", "web", A, "--note=a <b>leak</b>\x1b[2J")
        self.assertEqual(self.in_rotation(), [B])
        self.wait_for("the instance is drained")
        self.assertIsNone(wrapper.poll())
        self.assertIn(r"a <b>leak</b>\x1b[2J", self.stele("service", "list", "--all"))
        self.assertIn("drain: a <b>leak", self.stele("history", "--prefix", REPORTS))
        wrapper.terminate()
        self.wait_for_state(A, "drained", "its program was stopped")
        self.cluster[0].end()
        self.start_store()
        self.follow("service", "register", "web", A, "--", "sh", "-c", "echo 1 >ran; sleep 100")
        self.wait_for("1", "ran")
        self.assertNotIn(A, self.in_rotation())
        self.assertIn("ready", self.stele("service", "undrain", "web", "192-0-2-1-80"))
        self.assertIn(A, self.in_rotation())

    def test_a_wrapper_that_hangs_during_the_drain_does_not_come_back(self):
        wrapper = self.register(A)
        wrapper.send_signal(signal.SIGSTOP)
        self.addCleanup(wrapper.send_signal, signal.SIGCONT)
        self.stele("service", "drain", "web", A, "--allow-outage")
        self.assertEqual(self.in_rotation(), [])
        self.wait_for_state(A, "drained", "lease has expired")
        wrapper.send_signal(signal.SIGCONT)
        self.wait_for("the instance is drained")
        self.assertEqual(self.in_rotation(), [])

    def test_undrain_fails_if_the_instance_is_not_ready(self):
        self.register(A, *CHECKED, "--check-start-period=0s", state="failing")
        self.stele("service", "drain", "web", A)
        self.assertIn("web 192.0.2.1:80 is not ready: the check failed",
                      self.stele("service", "undrain", "web", A, "--command-timeout=3s", code=1))
        self.wait_for_state(A, "failing")

    def test_undrain_does_not_trust_a_check_from_before_it(self):
        (self.root / "ok").touch()
        self.register(A, "--check=test -e ok", "--check-interval=1h")
        self.stele("service", "drain", "web", A, "--allow-outage")
        (self.root / "ok").unlink()
        undrain = self.start("service", "undrain", "web", A)
        self.wait_for_state(A, "starting", "the check failed")
        self.assertEqual((self.in_rotation(), undrain.poll()), ([], None))
        (self.root / "ok").touch()
        self.assertEqual(undrain.wait(PATIENCE_S), 0)
        self.assertEqual(self.in_rotation(), [A])

    def test_the_last_ready_instance_stays_even_if_two_drains_race(self):
        self.register(A)
        self.register(B)
        drains = [self.start("service", "drain", "web", each) for each in (A, B)]
        self.assertEqual(sorted(each.wait(PATIENCE_S) for each in drains), [0, 1])
        (last,) = self.in_rotation()
        for words in [last], [HOST]:
            self.assertIn("--allow-outage", self.stele("service", "drain", "web", *words, code=1))
        self.assertEqual(self.in_rotation(), [last])

    def test_a_host_is_drained_with_later_instances_and_leaves_other_drains(self):
        self.register(A)
        self.register(C, service="db")
        self.stele("service", "drain", "db", C, "--note=mine", "--allow-outage")
        self.stele("service", "drain", HOST, "--note=kernel")
        self.register("192.0.2.1:1", service="new", state="drained")
        self.assertIn("kernel", self.instances()["192.0.2.1:1"]["reason"])
        self.assertEqual(self.in_rotation(), [])
        self.assertIn("undrain --host", self.stele("service", "undrain", "web", A, code=1))
        self.assertIn(f"stele service undrain db {C}",
                      self.stele("service", "undrain", HOST, "--command-timeout=3s", code=1))
        self.eventually(lambda: self.in_rotation() == ["192.0.2.1:1", A])
        self.wait_for_state(C, "drained", "mine")

    def test_one_service_is_drained_on_a_host_by_its_name(self):
        self.register(A)
        self.register(C, service="db")
        self.stele("service", "drain", "web", "--host", socket.gethostname().upper(),
                   "--allow-outage")
        self.assertEqual(self.in_rotation(), [C])
        self.stele("service", "undrain", "web", HOST)
        self.assertEqual(self.in_rotation(), [C, A])

    @unittest.skipIf(subprocess.run([*NAMED_HOST, "a", "true"], check=False).returncode,
                     "needs root")
    def test_several_hosts_are_drained_at_once(self):
        for host, address in ("a", A), ("b", B), ("c", C):
            process = self.enterContext(subprocess.Popen(dying_with_parent(
                [*NAMED_HOST, host, SERVER.parent / "stele", "service", "register", "web",
                 address]), env=self.environment, stderr=subprocess.DEVNULL))
            self.addCleanup(process.terminate)
            self.wait_for_state(address, "ready")
        for service in [], ["web"]:
            self.stele("service", "drain", *service, "--host=a", "--host=b")
            self.stele("service", "drain", *service, "--host=c", code=1)
            self.assertEqual(self.in_rotation(), [C])
            self.stele("service", "undrain", *service, "--host=a", "--host=b")
            self.assertEqual(self.in_rotation(), [C, A, B])

    def test_undrain_by_host_fails_for_as_long_as_an_instance_is_missing(self):
        self.register(A)
        for words in ["web", HOST], [HOST]:
            wrapper = self.register(C)
            self.stele("service", "drain", *words, "--allow-outage")
            wrapper.terminate()
            wrapper.wait(PATIENCE_S)
            for _ in range(2):
                self.assertIn(f"web {C} is not ready", self.stele(
                    "service", "undrain", *words, "--command-timeout=2s", code=1))
            self.wait_for_state(A, "ready")
            wrapper = self.register(C, state="drained")
            self.stele("service", "undrain", *words)
            wrapper.terminate()
            wrapper.wait(PATIENCE_S)
        self.stele("service", "register", "db", B, "--", "false", code=1)
        self.assertIn(f"db {B} is not ready",
                      self.stele("service", "undrain", HOST, "--command-timeout=2s", code=1))

    def test_a_record_that_no_program_would_keep_away_is_not_drained(self):
        self.register(A)
        for lease in {}, {"lease": self.call("lease/grant", TTL=10 * PATIENCE_S)["ID"]}:
            self.put(RECORDS + "old/a", json.dumps({"Addr": C}), **lease)
            for words in ["old", C], [HOST]:
                self.assertIn(f"old {C} is not drained",
                              self.stele("service", "drain", *words, code=1))
            self.assertEqual(self.in_rotation(), [C])

    def test_the_drains_of_release_0_7_0_can_be_ended(self):
        record = '{"host":"192.0.2.2", "port":80}'
        self.put(REPORTS + "db/a@drain", json.dumps([{"record": record, "restores": True}]))
        self.stele("service", "undrain", "db", B)
        self.assertEqual(list(self.values(RECORDS).values()), [record.encode()])
        for name in "192.0.2.1", "web-9":
            self.put("/stele/health/hosts/192.0.2.1", json.dumps([{"of_host": name}]))
            if name == "web-9":
                self.put("/stele/health/hosts/web-9", json.dumps([{"of_host": name}]))
            wrapper = self.register(A, state="drained")
            self.stele("service", "undrain", f"--host={name}")
            self.assertEqual(self.instances()[A]["state"], "ready")
            wrapper.terminate()
            wrapper.wait(PATIENCE_S)

    def test_a_wrong_name_changes_nothing(self):
        self.register(A)
        revision = self.revision()
        for words, code, text in [(["wbe", A], 1, "did you mean web?"),
                                  (["web", "192.0.2.1:81"], 1, f"did you mean {A}?"),
                                  (["--host=192.0.2.1"], 1, "give its name"),
                                  ([HOST, "--host=far"], 1, 'the host "far"'),
                                  (["web"], 128, "--host"), ([], 128, "--host"),
                                  (["web", ""], 128, "--host"), (["a/b", A], 128, "DNS name")]:
            for verb in "drain", "undrain":
                self.assertIn(text, self.stele("service", verb, *words, code=code))
        self.stele("service", "drain", "web", A, "--note=" + "x" * 501, code=128)
        self.assertEqual(self.revision(), revision)


if __name__ == "__main__":
    main()
