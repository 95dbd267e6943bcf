"""Agents take over a project with data that release 0.3.0 left."""

import signal
import unittest

from lab_case import ROOT, STORE, fleet_lab, main
from volume_case import VolumeCase, wait_until

RELEASE = ROOT / "build/long/release-44ed22e"
FILE = """
services:
  db: {image: localhost/hello:1, volumes: ["data:/data", "./conf:/conf"]}
  helper: {image: localhost/hello:1, volumes: ["data:/data"]}
  web: {image: localhost/hello:1, volumes: ["./site:/site:ro"], deploy: {replicas: 2}}
"""


class VolumeUpgradeTest(VolumeCase):
    host_flags = [[], []]

    @classmethod
    def prepare_store(cls):
        if not (RELEASE / "stele-agent").exists():
            raise unittest.SkipTest("release 0.3.0 is not built; ./dev test --long builds it")
        cls.lab.programs = RELEASE

    def old(self, *words):
        return fleet_lab.run([str(RELEASE / "stele"), f"--endpoints={STORE}", "fleet", *words])

    def test_no_container_restarts_and_old_volumes_move(self):
        self.write("shop/conf/a", "sent")
        self.write("shop/site/pages/index")
        self.old("apply", "-f", str(self.write("shop/compose.yaml", FILE)))
        self.shell("db", "echo rows >/data/rows")
        before = self.containers()
        home, other = self.home_and_other("db")
        self.lab.programs = self.programs
        for host in (home, other):
            host.agent.end(signal.SIGTERM)
            host.start_agent()
            self.wait_for_hosts()
        self.assertEqual(self.apply("shop", FILE).count("unchanged"), 3)
        label = self.place(home, "stele.db.data").with_name("_data~label")
        wait_until("the volume has a label", label.exists)
        self.assertIn('"project":"shop"', label.read_text())
        self.assertEqual(self.containers(), before)

        self.fleet("volumes", "move", "shop/data", "--to", other.name)
        self.assertEqual(self.shell("db", "cat /data/rows /conf/a"), "rows\nsent")
        self.assertIn(other.name, self.logs("helper"))


if __name__ == "__main__":
    main()
