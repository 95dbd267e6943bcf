"""stele status, top, watchers and locks. usage: --server STELED"""

import json
import threading

from command_case import CommandCase, main


class StatusTest(CommandCase):
    members = 3

    def status(self, code):
        """Waits for the exit code, because an election may be under way."""
        def run():
            found, output = self.run_stele("status")
            return found == code and output
        return self.eventually(run)

    def test_the_verdict_follows_the_members(self):
        lines = self.status(0).splitlines()
        self.assertEqual(lines[0], "healthy, can lose 1 member")
        self.assertEqual(sorted(line.split()[2] for line in lines[3:6]),
                         ["follower", "follower", "leader"])

        self.call("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=1)
        self.assertIn("stele alarm disarm", self.status(1))
        self.stele("alarm", "disarm")

        self.environment["STELE_COMMAND_TIMEOUT"] = "2s"
        self.cluster[2].end()
        output = self.status(1)
        self.assertTrue(output.startswith("degraded, cannot lose a member\n"), output)
        self.assertRegex(output, r"Problem: m2 does not answer.*\n  Fix: .*stele member remove \w+")

        self.cluster[1].end()
        output = self.eventually(lambda: "m0" in (text := self.status(2)) and text)
        self.assertTrue(output.startswith("unavailable, no quorum (1 of 3 members are up"), output)
        self.assertRegex(output, r"\nm0 .*\d B|\nm0 .*\d [kM]B")

        self.cluster[0].end()
        self.assertEqual(json.loads(self.stele("status", "-w", "json", code=2))["members"], [])

    def test_an_election_during_the_survey_leaves_no_outdated_report(self):
        leader = self.eventually(lambda: next(filter(lambda m: m.leads(), self.cluster), None))
        other = next(member for member in self.cluster if member is not leader)
        self.environment.update(STELE_ENDPOINTS=other.address, STELE_COMMAND_TIMEOUT="5s")
        leader.pause()
        self.assertRegex(self.status(1), r"\nm\d +\S+ +leader ")


class LoginTest(CommandCase):
    def test_a_refused_login_is_named_in_the_verdict(self):
        for words in ("user add root:right", "user grant-role root root", "auth enable"):
            self.stele(*words.split())
        for login in (["--user=root:wrong"], ["--user=nobody:right"], []):
            self.assertRegex(self.stele(*login, "status", code=2),
                             r"\Aunavailable, the login was refused\n(.|\n)*--user")
        self.stele("--user=root:right", "status")


class ActivityTest(CommandCase):
    def test_top_names_the_busiest_prefix_and_client(self):
        done = threading.Event()

        def load():
            while not done.wait(0.01):
                self.put("/busy/\x1b[2J/key", "v")

        thread = threading.Thread(target=load)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(done.set)
        self.eventually(lambda: "\n/busy/\\x1b[2J/ " in self.stele("top"))
        activity = json.loads(self.stele("top", "-w", "json", "--interval=0.3s"))
        self.assertEqual(activity["clients"][0]["name"], "127.0.0.1")
        self.assertGreater(activity["total"]["p99_us"], 0)

    def test_watchers_are_listed_with_their_keys(self):
        self.start("watch", "--prefix", "/config/")
        self.start("watch", "one\x1b")
        listed = self.eventually(
            lambda: len(found := json.loads(self.stele("watchers", "-w", "json"))) == 2 and found)
        self.assertEqual({each["keys"] for each in listed}, {"/config/*", "one\\x1b"})
        self.assertRegex(self.stele("watchers"), r"m0 +127.0.0.1:\d+ +- +0 ")

    def test_locks_show_who_holds_and_who_waits(self):
        self.start("lock", "deploy").stdout.readline()
        self.start("elect", "boss", "ann").stdout.readline()
        self.start("lock", "deploy")
        listed = self.eventually(
            lambda: len(found := json.loads(self.stele("locks", "-w", "json"))) == 3 and found)
        self.assertEqual([(each["name"], each["state"], each["value"]) for each in listed],
                         [("boss", "leads", "ann"), ("deploy", "holds", ""),
                          ("deploy", "waits", "")])
        self.assertIn(" VALUE\n", self.stele("locks"))
        self.assertIn(" HOST\n", self.stele("locks", "--hosts"))
        self.assertEqual(json.loads(self.stele("locks", "dep", "-w", "json")), listed[1:])
        self.assertGreater(listed[1]["since_ms"], 0)

    def test_the_oldest_key_leads_whatever_its_suffix(self):
        def places(*prefix):
            return [(each["state"], each["value"])
                    for each in json.loads(self.stele("locks", *prefix, "-w", "json"))]
        lease = self.call("lease/grant", TTL=600)["ID"]
        self.put(f"decimal/{lease}", "first", lease=lease)
        self.assertEqual(places(), [("leads", "first")])
        self.put("named/web-1", "first", lease=lease)
        self.put("unleased/a/b", "first")
        for name in "decimal", "named", "unleased":
            self.start("elect", name, "second")
            self.eventually(lambda: len(self.values(f"{name}/")) == 2)
            self.put(f"{name}/data", "later")
            self.assertEqual(places(name), [("leads", "first"), ("waits", "second")])


if __name__ == "__main__":
    main()
