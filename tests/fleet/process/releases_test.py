"""Releases with real containers: a large project, and the upgrade of a fleet during an update."""

import signal
import time
import unittest

from lab_case import ROOT, main
from outcomes_test import OutcomeCase, server
from volume_case import wait_until

LAST_RELEASE = ROOT / "build/long/release-b782ad44"


def site(page, domain="", **keys):
    service = server(page, "80", domain, 80, expose=[80], **keys)
    del service["healthcheck"], service["x-stele"]["ready_timeout"]
    return service


class LargeProjectTest(OutcomeCase):
    def test_fifty_services_are_applied_and_rolled_back_under_visitors(self):
        names = [f"s{number}" for number in range(49)]

        def project(page):
            return {"front": site(page, "large.test", depends_on=names[-10:]),
                    **{name: site(page, depends_on=[names[number - 10]] if number >= 10 else [])
                       for number, name in enumerate(names)}}

        def pages():
            script = f"for name in {' '.join(names)}; do wget -qO- http://$name/; done"
            return self.shell("front", script).split()

        self.deploy("large", project("one"))
        began = time.monotonic()
        with self.visitors_see("large.test", "one", "two"):
            self.deploy("large", project("two"))
        self.assertEqual(pages(), ["two"] * 49)
        updated = time.monotonic()
        with self.visitors_see("large.test", "two", "one"):
            self.fleet("rollback", "-p", "large")
        self.assertEqual(pages(), ["one"] * 49)
        print(f"apply: {updated - began:.0f} s; rollback: {time.monotonic() - updated:.0f} s")
        self.fleet("down", "-p", "large")
        self.assertEqual(self.stele("get", "--prefix", "/stele/fleet/releases/").stdout, "")


class UpgradeDuringUpdateTest(OutcomeCase):
    @classmethod
    def prepare_store(cls):
        if not (LAST_RELEASE / "stele-agent").exists():
            raise unittest.SkipTest("release 0.5.0 is not built; ./dev test --long builds it")
        cls.lab.programs = LAST_RELEASE
        cls.host_flags = [["--user=root:p"]] * 2
        writes = ["jobs/", "images/", "drains/", "log-tickets/", "exec-tickets/", "network/test"]
        for line in ["user add root:p", "user grant-role root root", "user add ci:p", "role add ci",
                     "user grant-role ci ci", "role grant-permission ci --prefix read /",
                     *(f"role grant-permission ci --prefix write /stele/fleet/{key}"
                       for key in writes), "auth enable"]:
            cls.stele(*line.split())
        cls.user = ["--user=ci:p"]

    def test_no_container_restarts_and_the_existing_role_deploys(self):
        def project(page, script="true", **others):
            order = {"migrate": {"condition": "service_completed_successfully"}}
            image = {"image": site("")["image"], "init": True}
            return {"migrate": {**image, "command": ["sh", "-c", f"{script}; : {page}"]},
                    "web": site(page, "up.test", depends_on=order, scale=2),
                    "worker": {**image, "command": ["sleep", "9999"]}, **others}

        self.programs, type(self).programs = self.programs, LAST_RELEASE
        self.deploy("up", project("one"))
        second = project("two", "until test -e /tmp/go; do sleep 0.2; done")
        self.deploy("up", second, "--detach")
        wait_until("the migration runs",
                   lambda: [each["state"] for each in self.instances("migrate")] == ["ready"])
        self.lab.programs = type(self).programs = self.programs
        before = self.containers()
        with self.visitors_see("up.test", "one", "two"):
            for host in self.hosts:
                host.agent.end(signal.SIGTERM)
                host.start_agent()
                self.wait_for_hosts()
            self.assertEqual(self.deploy("up", second, "--detach").count("unchanged"), 3)
            self.assertEqual(self.containers(), before)
            self.shell("migrate", "(sleep 1; touch /tmp/go) >/dev/null 2>&1 &")
            self.deploy("up", second)
        broken = {**site("", depends_on=["web"]), "command": ["false"]}
        with self.visitors_see("up.test", "three", "two"):
            said = self.deploy("up", project("three", broken=broken), code=1)
        self.assertIn("keep this command running", said)
        grant = "role grant-permission ROLE --prefix write /stele/fleet/releases/"
        self.assertIn(grant, said)
        self.stele(*grant.replace("ROLE", "ci").split(), user=["--user=root:p"])
        with self.visitors_see("up.test", "four", "two"):
            self.assertNotIn("Warning", self.deploy("up", project("four")))
            self.fleet("rollback", "-p", "up")


if __name__ == "__main__":
    main()
