"""One host with real RAUC: what it refuses, interruptions, and the operator's commands."""

import concurrent.futures
import hashlib
import json
import pathlib
import signal

from update_case import UpdateCase, fleet_lab, main


class OneHostTest(UpdateCase):
    """The cases run in the order of their names, and the later ones change the host's version."""

    def setUp(self):
        self.host = self.hosts[0]

    def fingerprint(self):
        return [len(self.host.booted), self.host.grubenv("list"),
                *(hashlib.sha256((self.host.directory / f"{slot}.img").read_bytes()).hexdigest()
                  for slot in "AB")]

    def assert_refused(self, bundle, version, message):
        before = self.fingerprint()
        self.start_rollout(bundle, version)
        rollout = self.run_to_end()["rollout"]
        print(rollout["cause"])
        self.assertEqual(rollout["state"], "halted")
        self.assertRegex(rollout["cause"], f"^host1: .*{message}")
        self.assertEqual(self.fingerprint(), before)
        self.assertEqual(self.drained(), [])
        self.assertNotIn("update.raucb", self.host.inside("ls", self.host.directory / "agent"))
        self.stele("fleet", "update", "abort")

    def assert_ends_on(self, version):
        status = self.run_to_end()
        self.assertEqual((status["rollout"]["state"], status["hosts"][0]["version"]),
                         ("done", version), status)

    def wait_for(self, step, message=""):
        self.run_until(f"the host is {step}: {message}", lambda status: (
            status["hosts"][0]["step"] == step and message in status["hosts"][0]["message"]))

    def restart_agent(self):
        self.host.agent.end(signal.SIGKILL)
        self.host.start_agent()
        self.wait_for_hosts()

    def test_0_bad_arguments(self):
        for flags, message in [(["--bundle=file:///u.raucb", "--version=2"], "http:// or https://"),
                               (["--bundle=http://h/u"], "give --bundle URL and --version"),
                               (["--bundle=http://h/u", "--version=a b"], "must be 1 to 64")]:
            self.assertIn(message, self.stele("fleet", "update", "start", *flags, code=128).stderr)
        self.assertIn("set-max 1 --group db",
                      self.start_rollout(pathlib.Path("u"), "2", "--group=db", code=1).stderr)
        self.assertIn("no rollout", self.stele("fleet", "update", "pause", code=1).stderr)
        self.stele("put", "/stele/fleet/update/rollouts/default", "{")
        self.assertIn("malformed record", self.stele("fleet", "update", "status").stderr)
        fleet_lab.wait_until("the agent warns",
                             lambda: "malformed record" in self.host.agent.log_path.read_text())

    def test_0_the_boot_loaders_file_is_whole_at_every_moment(self):
        sizes = set()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            marking = pool.submit(
                lambda: [self.host.inside("rauc", "status", "mark-good") for _ in range(10)])
            while not marking.done():
                sizes.add((self.host.directory / "grubenv").stat().st_size)
            marking.result()
        self.assertEqual(sizes, {1024})

    def test_1_wrong_signature(self):
        self.assert_refused(self.bundle("2", key="other"), "2", "not signed by a key.*self.signed")

    def test_1_changed_byte(self):
        bundle = self.bundle("2")
        content = bytearray(bundle.read_bytes())
        content[5000] ^= 1
        bundle.write_bytes(content)
        self.assert_refused(bundle, "2", "damaged.*verification fail")

    def test_1_other_compatible(self):
        self.assert_refused(self.bundle("2", compatible="toaster"), "2", "is for .toaster.")

    def test_1_older_version(self):
        self.assert_refused(self.bundle("0.9"), "0.9", "older than .* --allow-downgrade")

    def test_1_older_version_under_a_newer_name(self):
        self.assert_refused(self.bundle("0.9"), "2", "has version .0.9., not 2")

    def test_1_missing_bundle(self):
        self.assert_refused(pathlib.Path("missing"), "2", "404")

    def test_1_configuration_that_activates_at_once(self):
        text = self.host.config.read_text()
        self.addCleanup(self.host.config.write_text, text)
        self.host.config.write_text(text.replace("activate-installed=false\n", ""))
        self.assert_refused(self.bundle("2"), "2", "add activate-installed=false")

    def test_2_full_disk(self):
        directory = self.host.directory / "agent"
        self.host.inside("mount", "-t", "tmpfs", "-o", "size=4m", "tmpfs", directory)
        self.restart_agent()
        self.assert_refused(self.bundle("2"), "2", "the disk is too full")
        self.host.inside("sh", "-c", f"cat /dev/zero >{directory}/filler || true")
        self.assert_refused(self.bundle("2"), "2", "No space left on device")
        self.host.inside("umount", "--lazy", directory)
        self.restart_agent()

    def test_3_full_slot(self):
        slot = self.host.directory / "B.img"
        self.host.inside("mount", "--bind", "/dev/full", slot)
        self.addCleanup(self.host.inside, "umount", slot)
        self.assert_refused(self.bundle("2"), "2", "could not install.*No space left")

    def test_4_a_download_continues_after_a_power_failure(self):
        bundle = self.bundle("2", padding=3 << 20)
        self.server.stalls = True
        self.start_rollout(bundle, "2")
        self.wait_for("downloading", "1 of 3 MiB")
        self.host.kill()
        self.server.stalls = False
        self.host.boot()
        self.assert_ends_on("2")
        self.assertEqual(self.server.starts[-2:], [0, bundle.stat().st_size // 2])
        self.assertEqual(self.host.booted, list("AAB"))
        self.assertIn("1 of 1 hosts done",
                      self.stele("fleet", "update", "status", "--watch").stdout)

    def test_5_the_slot_is_not_bootable_before_the_lock_and_abort_keeps_it_so(self):
        self.stele("reboot-lock", "lock", "operator")
        self.start_rollout(self.bundle("3"), "3")
        self.wait_for("locking", "operator")
        self.assertIn("abort", self.start_rollout(self.bundle("4"), "4", code=1).stderr)
        self.stele("fleet", "update", "pause")
        self.wait_for("locking", "paused")
        self.stele("reboot-lock", "unlock", "operator")
        self.host.kill()
        self.host.boot()
        self.stele("fleet", "update", "abort")
        self.assertEqual(self.run_to_end()["hosts"][0]["step"], "cancelled")
        self.assertEqual(self.host.booted, list("AABB"))

    def test_6_a_system_that_does_not_boot(self):
        self.wait_for_hosts()
        self.start_rollout(self.bundle("3", boots=False), "3")
        status = self.run_to_end()
        self.assertIn("host1: version 3 did not boot", status["rollout"]["cause"])
        self.assertEqual((self.host.booted[-2:], status["hosts"][0]["version"]), (list("AB"), "2"))
        self.assertEqual(self.host.grubenv("list")["A_OK"], "0")
        self.assertIn("has halted", self.stele("fleet", "update", "status", "--watch",
                                               code=1).stderr)

    def test_7_a_downgrade_from_a_server_without_ranges_keeps_an_operators_drain(self):
        self.stele("fleet", "drain", "host1", "--reason=new disk")
        self.server.stalls, self.server.serves_ranges = True, False
        self.start_rollout(self.bundle("1.5", padding=3 << 20), "1.5", "--allow-downgrade")
        self.wait_for("downloading", "1 of 3 MiB")
        self.restart_agent()
        self.server.stalls = False
        self.assert_ends_on("1.5")
        self.assertEqual(self.drained(), ["host1"])

    def test_8_a_host_that_returns_too_late_halts_the_rollout(self):
        self.start_rollout(self.bundle("4"), "4", "--host-timeout=1h")
        fleet_lab.wait_until("the host reboots", self.host.wants_reboot)
        self.host.shut_down()
        # Instead of waiting for an hour.
        key = "/stele/fleet/update/rollouts/default"
        record = json.loads(self.stele("get", key, "--print-value-only").stdout)
        self.assertTrue(record["turns"][0]["overdue"])
        record["turns"][0]["since"] = "2020-01-01T00:00:00Z"
        self.stele("put", key, json.dumps(record))
        self.assertEqual(self.status()["rollout"]["cause"],
                         "host1 has not returned from its reboot after 1h")
        self.assertEqual(self.holders(), ["update:host1"])
        self.host.boot()
        self.wait_for("done")
        self.stele("fleet", "update", "resume")
        self.assert_ends_on("4")

    def test_9_an_interrupted_boot_keeps_the_update_and_an_operator_can_undo_it(self):
        new = self.host.booted[-1]
        old = "A" if new == "B" else "B"
        self.host.kill()
        self.host.load_system()
        self.host.boot()
        self.assertEqual(self.host.booted[-2:], [new, new])
        fleet_lab.wait_until("the slot is marked good",
                             lambda: self.host.grubenv("list")[f"{new}_TRY"] == "0")
        self.host.inside("rauc", "status", "mark-active", "other")
        self.reboot(self.host)
        fleet_lab.wait_until("the host keeps the old slot",
                             lambda: self.host.grubenv("list")[f"{new}_OK"] == "0")
        self.assertEqual(self.host.booted[-1], old)
        self.assertFalse(self.host.wants_reboot())


if __name__ == "__main__":
    main()
