"""A Stele follows another as a standby site. usage: standby_test.py --server STELED [TEST...]"""

import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import slow_syncs
from follow_case import FollowTest, start_steled, urls
from moving_case import EVERYTHING, Programs, end_all, main, start_all, write_history
from secure_members import SecureTest
from wire_client import failure_of

REFUSED = ("UNAVAILABLE", "there is no connection available")


class StandbyTest(FollowTest):
    def sites(self, count):
        first = self.prepare(count)
        start_all(first, start_steled)
        write_history(first[0], b"first/")
        return first, self.follow(first, count)

    def test_a_planned_switch_and_the_switch_back_lose_nothing(self):
        first, second = self.sites(3)
        clients = self.clients(second)
        print(self.at(second, "follow", "promote", "--ignore-clients"))
        self.assertEqual(failure_of(lambda: first[0].client.put(b"k")), REFUSED)
        self.assertEqual(failure_of(lambda: first[1].client.range(b"held")), REFUSED)
        self.await_problem(first, "without --follow")
        self.assertIn("with its URLs", self.at(first, "follow", "promote", "--force", code=1))
        for member in first:
            end_all([member])
            start_steled(member, f"--follow={urls(second)}", "--follow-check-interval=2s").connect()
        self.expect_undisturbed(clients, first[0])
        clients.close()
        clients = self.clients(first)
        self.await_status(first, "equal", lambda now: "equal_revision" in now)
        print(self.at(first, "follow", "promote", "--ignore-clients"))
        clients.await_writes()
        self.expect_undisturbed(clients, second[0])
        self.expect_equal(second, first)

    def test_a_promotion_succeeds_while_changed_users_are_being_copied(self):
        source, standby = self.prepare(1)[0], self.prepare(1)[0]
        start_steled(source).connect()
        for number in range(5):  # a download is synced after 4 MiB
            source.put(b"large/%d" % number, os.urandom(1 << 20))
        standby.wrap = lambda command: [*slow_syncs.prefix(self.root), *command]
        pid = start_steled(standby, f"--follow={urls([source])}").process.pid
        self.await_status([standby], "equal", lambda now: "equal_revision" in now)

        def await_download(thread):
            standby.wait_until(f"downloaded on {thread}",
                               lambda: thread in slow_syncs.waiting_threads(self.root, pid))

        slow_syncs.set_delay(self.root, pid, 600, "follow-users follow-switch")
        source.call("Auth", "RoleAdd", name="late")
        await_download("follow-users")
        with ThreadPoolExecutor() as pool:
            promotion = pool.submit(self.at, [standby], "follow", "promote", "--ignore-clients")
            await_download("follow-switch")
            slow_syncs.set_delay(self.root, pid, 600, "follow-switch")
            standby.wait_until("copied the role", lambda: standby.call("Auth", "RoleList").roles)
            slow_syncs.set_delay(self.root, pid, 0)
            promotion.result()
        standby.put(b"promoted")

    def test_a_forced_promotion_names_the_loss_and_freezes_the_old_site(self):
        (old,), (new,) = self.sites(1)
        self.assertIn("source is working", self.at([new], "follow", "promote", "--force", code=1))
        arrived = new.revision()
        end_all([new])
        lost = old.put(b"lost")
        end_all([old])
        watch = start_steled(new).connect().watch(**EVERYTHING)
        next(watch)
        self.assertIn("--force", self.at([new], "follow", "promote", code=1))
        self.assertIn(f"arrived is {arrived};", self.at([new], "follow", "promote", "--force"))
        self.assertGreater(next(watch).compact_revision, lost)
        new.put(b"after")
        start_steled(old).connect()
        self.await_problem([new], f"revisions {lost} to {lost}")
        self.await_problem([old], "has frozen this one")
        self.assertEqual(failure_of(lambda: old.client.put(b"k")), REFUSED)
        self.assertTrue(old.client.range(b"lost", serializable=True).kvs)
        end_all([old])
        start_steled(old, f"--follow={urls([new])}").connect()
        self.assertIn("is serving", self.at([old], "follow", "promote", "--force", code=1))
        end_all([old])
        shutil.rmtree(old.data_dir)
        start_steled(old, f"--follow={urls([new])}", "--follow-check-interval=2s").connect()
        self.expect_equal([old], [new])
        self.await_status([new], "forgot the loss", lambda now: not now["problems"])


def flags_to_follow(source):
    files = source.root_files
    return [f"--follow=https://{source.address}", f"--follow-cacert={files}/ca.crt",
            f"--follow-cert={files}/client.crt", f"--follow-key={files}/client.key"]


class SecureStandbyTest(SecureTest):
    def await_refusal(self, files):
        self.first.wait_until("revoked them too", lambda: self.run_client(
            "stele", "get", "k", "--command-timeout=1s", files=files).returncode != 0)

    def test_a_secure_cluster_follows_another(self):
        self.server = Programs.steled
        source = self.init()
        self.stele("put", "k", "first")
        files, flags = source.root_files, flags_to_follow(source)
        standby = self.init(*flags)
        self.joiner(None, *flags).start().ready()
        standby.wait_until("had a copy", lambda: self.run_client(
            "stele", "follow", "status").returncode == 0)
        self.stele("put", "k", "second")
        self.assertIn("second", self.stele("get", "k", files=files))
        # Generations are times, so this is as if the standby's clock were ahead.
        for _ in range(20):
            self.stele("cert", "revoke", "--all-of", "alice", code=1)  # it has no such user yet
        alice, again, bob = (self.root / name for name in ("alice", "again", "bob"))
        self.stele("cert", "issue", "alice", "--role=root")
        self.stele("get", "k", files=alice)
        self.stele("cert", "revoke", "--all-of", "alice", files=files)
        self.await_refusal(alice)
        self.stele("cert", "issue", "alice", f"--out={again}", files=files)
        self.stele("cert", "issue", "bob", "--role=root", files=files)
        self.stele("follow", "promote", "--ignore-clients")
        self.stele("put", "k", "third")
        self.assertIn("healthy", self.stele("status"))
        self.assertIn("true", self.stele("auth", "status"))

        # The first site gets new revocations, but not the copy of its own.
        source.stop()
        source.start(*flags_to_follow(standby)).ready()
        source.wait_until("followed", lambda: "third" in self.run_client(
            "stele", "get", "k", files=bob).stdout)
        self.stele("cert", "revoke", "--all-of", "bob")
        self.await_refusal(bob)
        self.stele("get", "k", files=again)

    def test_a_secure_follower_of_an_open_source_says_that_it_is_open(self):
        self.server = Programs.steled
        (source,) = self.bootstrap(1)
        self.init(f"--follow=http://{source.address}").wait_until(
            "had a copy", lambda: self.run_client("stele", "follow", "status").returncode == 0)
        self.stele("follow", "promote", "--ignore-clients")
        self.assertIn("authentication is off", self.run_client("stele", "status").stdout)
        self.stele("cluster", "auth", "on")
        self.assertIn("healthy", self.stele("status"))


if __name__ == "__main__":
    main()
