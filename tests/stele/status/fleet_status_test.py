"""The fleet in `stele status`, from records that the test writes. usage: --server STELED"""

import json

from command_case import CommandCase, main


class FleetStatusTest(CommandCase):
    def record(self, key, **fields):
        self.stele("put", f"/stele/fleet/{key}", json.dumps({"format": 1, **fields}))

    def host(self, name, **network):
        self.record(f"hosts/{name}/agent", address="127.0.0.1", subnet="10.80.21.0/24",
                    network=network)

    def fleet(self, *flags):
        return json.loads(self.stele(*flags, "status", "-w", "json")).get("fleet")

    def problems(self):
        return "\n".join(f"{each['text']}: {each['fix']}" for each in self.fleet()["findings"]
                         if each["is_problem"])

    def check_a_job_that_is_down(self):
        self.record("jobs/db", current={"spec": {"container": {"image": "db"}}})
        output = self.stele("status")
        self.assertRegex(output, r"\Ahealthy, cannot lose a member; but the fleet has 1 problem\n")
        self.assertIn("Problem: job db is down, with 0 of 1 instances ready", output)
        self.stele("status", "--fleet", code=3)
        self.stele("del", "/stele/fleet/jobs/db")

    def check_reports_about_the_network(self):
        self.record("network/jobs/web", number=1)
        self.host("a", tests=True, tunnel_port=2391, firewalls=["ufw", "input inet $(id) input"],
                  faults=[{"kind": "tunnel", "peer": "b", "peer_probe": "1"}])
        self.assertEqual(self.problems(), "", "the peer is down")
        for network in ({}, {"tests": True, "probe": "2"}):
            self.host("b", **network)
            self.assertEqual(self.problems(), "", "the peer has an old agent, or has restarted")
        self.host("b", tests=True, probe="1")
        self.assertIn("on a: ufw prepend allow 2391/udp", self.problems())
        self.assertNotIn("$(id)", self.problems())
        for name in "ab":
            self.host(name, tests=True, faults=[
                {"kind": "port", "job": "web", "detail": "port 80 is not served; free it"}])
        self.assertEqual(self.problems(), "on a, b, port 80 is not served: free it")
        self.stele("del", "/stele/fleet/network/jobs/web")

    def check_backups(self):
        past, future = "2001-01-01T00:00:00Z", "2201-01-01T00:00:00Z"
        for fields, pattern in [
                ({"backup_due": past, "backup_at": past}, "overdue; the last is from 2001-01-01"),
                ({"backup_due": future, "backup_problem": "full"}, "failed: full; there is none"),
                ({"backup_due": past, "released": True}, r"\A\Z"),
                ({"backup_due": future}, r"\A\Z")]:
            self.record("hosts/a/volumes/data", backup={}, **fields)
            self.assertRegex(self.problems(), pattern)

    def check_a_user_who_may_not_read_it(self):
        for words in ("user add root:r", "user grant-role root root", "user add app:a",
                      "auth enable"):
            self.stele(*words.split())
        self.assertNotIn("leet", self.stele("--user=app:a", "status"))
        self.assertEqual(self.fleet("--user=app:a")["health"], "unknown")
        self.assertIn("may not read", self.stele("--user=app:a", "status", "--fleet", code=3))

    def test_problems_are_listed_and_leave_the_exit_code_alone(self):
        self.eventually(lambda: self.run_stele("status", "--fleet")[0] == 0)
        self.assertIsNone(self.fleet())
        self.check_a_job_that_is_down()
        self.check_reports_about_the_network()
        self.check_backups()
        self.check_a_user_who_may_not_read_it()


if __name__ == "__main__":
    main()
