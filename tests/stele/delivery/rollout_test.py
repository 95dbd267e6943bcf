"""exec and render with --rollout, and apply --wait. usage: --server STELED"""

import base64
import hashlib
import json
import pathlib
import signal

from delivery_case import PATIENCE_S, DeliveryCase, main

FAST = ["--prefix=/c/", "--rollout=shop", "--wait=10ms", "--min-healthy=100ms",
        "--check-interval=50ms", "--check-timeout=1m"]
# It is healthy once it has written its file, which it never does with `hang`.
SERVER = """echo "$0 $POOL" >>starts
case $POOL in crash) exit 3;; hang) ;; *) touch "$0.$POOL";; esac
exec sleep 600"""
# All keys of a store in which release 0.7.0 ran `pool: 1` and refused `pool: crash`, in the order
# of their revisions, as `stele get -w json` printed them.
GOLDEN = pathlib.Path(__file__).parent / "golden/rollout-0.7.0.json"


def digest_of_release_0_7_0(pool):
    return hashlib.sha256(f"4:pool{len(pool)}:{pool}".encode()).hexdigest()[:32]


def header_with_cluster_id(number):
    """Behind a copy, it replaces the ID of the cluster that saved it, as protobuf merges fields."""
    varint = bytes(number >> shift & 127 | (128 if shift < 63 else 0) for shift in range(0, 64, 7))
    return b"\x0a\x0b\x08" + varint


class RolloutTest(DeliveryCase):
    def replica(self, name, *flags):
        return self.follow("exec", *FAST, *flags, f'--check=test -e "{name}.$POOL"', "--",
                           "sh", "-c", SERVER, name)

    def apply(self, pool, *flags, code=0):
        (self.directory / "c.yaml").write_text(f"pool: {pool}\n")
        return self.stele("apply", "-f", self.directory / "c.yaml", "--prefix=/c/", "--wait",
                          "--show-secrets", *flags, code=code)

    def starts(self):
        return [line.split()[1] for line in self.read("starts").splitlines()]

    def test_a_bad_value_reaches_one_replica_which_returns(self):
        self.assertIn("no replica", self.apply(1, code=1))
        for name in "ab":
            self.replica(name)
        self.wait_for_replicas(2)
        self.assertIn("2 of 2 replicas", self.apply(2))
        before_crash = self.revision()
        self.assertIn("exit status 3", self.apply("crash", code=1))
        self.assertEqual(self.starts(), ["1", "1", "2", "2", "crash", "2"])

        self.stele("compaction", before_crash)
        self.replica("c")
        self.wait_for_replicas(3)
        status = json.loads(self.stele("rollout", "status", "shop", "-wjson"))[0]
        self.assertEqual(status["state"], "failed")
        self.assertEqual([each["revision"] for each in status["replicas"]],
                         [status["good_revision"]] * 3)
        self.stele("rollout", "retry", "shop")
        self.stele("rollout", "status", "shop", "--wait", code=1)
        self.assertIn("zero byte", self.apply(r'"a\0"', code=1))
        self.stele("del", "/c/pool")
        self.assertIn("no keys", self.stele("rollout", "status", "--wait", code=1))
        self.apply(2)
        self.assertEqual(self.starts()[6:], ["2", "crash", "2"])

    def test_a_value_that_breaks_only_the_elected_program_is_refused(self):
        self.put_all(pool="1")
        # The second start shows that `elect` has dealt with the first crash.
        check = '--check=test $POOL != crash || test $(grep -c crash starts) -gt 1'
        self.follow("exec", *FAST, check, "--check-start-period=10m", "--",
                    "sh", "-c", '"$@"; exit', "sh", self.binary.parent / "stele", "elect", "job",
                    "--again", "--", "sh", "-c", SERVER, "a")
        self.wait_for_replicas(1)
        self.assertIn("exit status 3", self.apply("crash", code=1))
        self.eventually(lambda: self.starts()[-1] == "1")
        self.apply(2)

    def test_a_replica_that_disappears_in_its_turn_halts_the_rollout(self):
        self.put_all(pool="1")
        replicas = {name: self.replica(name, "--check-start-period=10m") for name in "ab"}
        self.wait_for_replicas(2)
        self.assertIn("--wait-timeout", self.apply("hang", "--wait-timeout=0s", code=1))
        self.wait_for("hang", "starts")
        tried = replicas[self.read("starts").split()[-2]]
        tried.terminate()
        tried.wait(PATIENCE_S)
        self.assertIn("disappeared", self.stele("rollout", "status", "--wait", code=1))
        self.assertEqual(self.starts(), ["1", "1", "hang"])

    def test_a_lost_replica_is_a_failure_and_a_stopped_one_is_not(self):
        self.put_all(pool="1")
        paused = self.replica("a")
        self.addCleanup(paused.send_signal, signal.SIGCONT)
        self.wait_for_replicas(1)
        name = json.loads(self.stele("rollout", "status", "-wjson"))[0]["replicas"][0]["replica"]
        self.replica("b")
        self.wait_for_replicas(2)
        paused.send_signal(signal.SIGSTOP)
        self.assertIn(f"no contact with {name},", self.apply(2, code=1))
        self.stele("compaction", self.revision())
        self.assertIn(name, self.apply(3, code=1))
        self.assertRegex(self.stele("rollout", "status"), name + " +- +lost")
        self.assertEqual(self.stele("rollout", "forget", "shop"), f"Forgot {name}.\n")
        self.assertIn("1 of 1", self.apply(3))
        paused.send_signal(signal.SIGCONT)
        self.wait_for_replicas(2)
        self.eventually(lambda: len(self.values("/stele/rollouts/shop/roster/")) == 2)
        paused.terminate()
        paused.wait(PATIENCE_S)
        self.assertIn("1 of 1", self.apply(4))

    def test_a_replica_replaces_the_one_that_crashed_on_its_host(self):
        self.put_all(pool="1")
        crashed = self.replica("a")
        self.wait_for_replicas(1)
        crashed.kill()
        crashed.wait()
        self.stele("del", "--prefix", "/stele/rollouts/shop/replicas/")  # as its lease would
        (self.directory / "t").write_text("{{key pool}}")
        self.follow("render", *FAST, "t:other")
        self.wait_for_replicas(1)
        self.assertIn("no contact", self.apply(2, code=1))
        self.replica("a")
        self.wait_for_replicas(2)
        self.assertIn("2 of 2", self.apply(3))

    def test_the_good_configuration_keeps_the_order_of_two_spellings(self):
        self.put_all(pool="default")
        self.put("/d/POOL", "1")
        self.replica("a", "--prefix=/d/")
        self.wait_for_replicas(1)
        self.assertIn("a later --prefix overrides it", self.apply("other"))
        self.put("/d/POOL", "crash")
        self.stele("rollout", "status", "--wait", code=1)
        self.replica("b", "--prefix=/d/")
        self.wait_for_replicas(2)
        self.assertEqual(self.starts(), ["1", "crash", "1", "1"])

    def test_a_change_beside_the_prefix_of_the_replicas_is_no_success(self):
        self.put_all(**{"web/pool": "1"})
        self.follow("exec", "--prefix=/c/web/", *FAST[1:], "--", "sleep", "600")
        self.wait_for_replicas(1)
        self.assertIn("outside their prefixes", self.apply(2, code=1))

    def stop_last(self, replica):
        replica.terminate()
        replica.wait(PATIENCE_S)
        self.eventually(lambda: not self.values("/stele/rollouts/shop/replicas/"))
        for mark in self.directory.glob("a.*"):
            mark.unlink()

    def test_a_lone_replica_starts_with_the_current_keys_unless_they_were_refused(self):
        for pool in "1", "2", "crash":
            self.put_all(pool=pool)
            replica = self.replica("a")
            self.wait_for_replicas(1)
            self.assertEqual("rollout shop" in self.stele("status"), pool == "crash")
            if pool == "2":
                self.apply("crash", code=1)
            self.stop_last(replica)
        self.assertEqual(self.starts(), ["1", "2", "crash", "2", "2"])

    def test_a_copy_that_nobody_uses_is_no_way_back(self):
        self.put_all(pool="1")
        replica = self.replica("a")
        self.wait_for_replicas(1)
        self.stop_last(replica)
        self.put_all(pool="crash")
        self.replica("a")
        self.eventually(lambda: len(self.starts()) >= 3)
        self.assertEqual(self.starts()[:3], ["1", "crash", "crash"])
        self.eventually(lambda: "a rollout is incomplete" in self.stele("status"))

    def test_the_copy_of_another_cluster_is_not_used(self):
        self.put_all(pool="1")
        replica = self.replica("a")
        self.wait_for_replicas(1)
        self.apply("crash", code=1)
        self.stop_last(replica)
        ((key, good),) = self.values("/stele/rollouts/shop/good/").items()
        self.put(key, json.dumps({**json.loads(good), "cluster_id": "1"}))
        self.replica("a")
        self.eventually(lambda: len(self.starts()) >= 5)
        self.assertEqual(self.starts()[3:5], ["crash", "crash"])

    def test_the_good_keys_are_found_in_the_history_for_as_long_as_it_has_them(self):
        self.put_all(pool="1")
        self.replica("a")
        self.wait_for_replicas(1)
        self.stele("compaction", self.put("later", ""))
        for pool in "crash", "crash #again":
            self.put_all(pool="crash", note=pool)
            self.stele("rollout", "status", "--wait", code=1)
        self.replica("b")
        self.wait_for_replicas(2)
        self.stele("compaction", self.revision())
        self.replica("c")
        self.wait_for("c crash", "starts")
        self.assertEqual(self.read("starts").count("b 1"), 1)
        self.stele("rollout", "status", "--wait", code=1)
        self.assertIn("3 of 3", self.apply(2))

    def load_golden(self):
        """Returns the key of the replica that was running."""
        golden = json.loads(GOLDEN.read_text())
        own = int(self.call("maintenance/status")["header"]["cluster_id"])
        for kv in golden["kvs"]:
            key, value = base64.b64decode(kv["key"]), base64.b64decode(kv["value"])
            if b"/secrets/" in key:
                value += header_with_cluster_id(own)
            self.put(key, value)
        self.stele("compaction", self.revision())
        (replica,) = self.values("/stele/rollouts/shop/replicas/")
        return replica.decode()

    def assert_no_digest_of(self, *pools):
        for pool in pools:
            self.assertNotIn(digest_of_release_0_7_0(pool), str(self.values("/stele/")))

    def test_the_copy_of_release_0_7_0_is_used_and_then_deleted(self):
        self.stele("del", self.load_golden())
        self.replica("a")
        self.eventually(lambda: not self.values("/stele/rollouts/shop/secrets/"))
        self.assertIn("exit status 3", self.stele("rollout", "status", "--wait", code=1))
        self.assert_no_digest_of("1", "crash")
        for name in "state", "replicas/":
            (record,) = self.values("/stele/rollouts/shop/" + name).values()
            self.assertIsInstance(json.loads(record), list, "release 0.7.0 could read it")
        self.stele("rollout", "forget", "shop")
        self.apply(1)
        self.assertEqual(self.starts(), ["1"])

    def test_a_replica_of_release_0_7_0_is_shown_and_not_joined(self):
        self.load_golden()
        self.assertIn(digest_of_release_0_7_0("crash"), str(self.values("/stele/")))
        self.assertIn("exit status 3", self.stele("rollout", "status", "--wait", code=1))
        self.assertIn("another name in --rollout", self.stele("exec", *FAST, "true", code=1))

    def test_no_record_lets_a_reader_test_a_guess_of_a_value(self):
        records = []
        for pool in "1", "2":
            self.put_all(pool=pool)
            replica = self.replica("a")
            self.wait_for_replicas(1)
            self.assert_no_digest_of(pool)
            (good,) = self.values("/stele/rollouts/shop/good/").values()
            records.append(json.loads(good)["digest"])
            self.stop_last(replica)
            self.cluster = self.bootstrap(1, self.flags, self.binary)
            self.environment["STELE_ENDPOINTS"] = self.cluster[0].address
        self.assertEqual(records[0], records[1])

    def test_values_that_are_written_again_keep_their_verdict(self):
        self.put_all(pool="1")
        for name in "ab":
            self.replica(name)
        self.wait_for_replicas(2)
        for pool, code in ("1", 0), ("crash", 1), ("crash", 1), ("1", 0):
            self.put_all(pool=pool)
            self.stele("rollout", "status", "--wait", code=code)
        self.stele("compaction", self.revision())
        self.apply("crash", code=1)
        self.replica("c")
        self.wait_for_replicas(3)
        self.assertEqual(self.starts(), ["1", "1", "crash", "1", "crash", "1", "1"])

    def test_a_correction_revives_a_replica_that_never_worked(self):
        self.put_all(pool="crash")
        self.replica("a")
        self.wait_for("exit status 3")
        self.apply(1)

    def test_render_restores_the_file_that_its_program_fails_with(self):
        self.put_all(pool="1", password="typo")
        (self.directory / "t").write_text("{{key pool}}")
        for name in "ab":
            self.follow("render", *FAST, f"t:{name}", '--check=! grep typo "$1" >&2',
                        f"--program-check=! grep crash {name} >&2", "--show-secrets",
                        f'--reload=echo {name} $(cat "$1") >>starts')
        self.wait_for_replicas(2)
        self.assertIn("--check failed", self.apply("typo", code=1))
        self.wait_for("--check failed: typo")
        self.assertNotIn("typo", str(self.values("/stele/")))
        self.assertIn("the check failed", self.apply("crash", code=1))
        self.wait_for("the check failed: crash")
        self.assertNotIn("crash", str(self.values("/stele/")))
        self.apply(2)
        self.assertEqual(self.starts(), ["1", "1", "crash", "1", "2", "2"])

    def test_the_error_of_an_expression_is_not_stored(self):
        self.put_all(pool="1")
        (self.directory / "t").write_text("{{lua tonumber(keys.pool) or error(keys.pool)}}")
        self.follow("render", *FAST, "t:out")
        self.wait_for_replicas(1)
        self.assertIn("t:1: the expression has failed", self.apply("hunter2", code=1))
        self.assertNotIn("hunter2", str(self.values("/stele/")))


if __name__ == "__main__":
    main()
