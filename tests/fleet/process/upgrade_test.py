"""Agents take over the containers, volumes and records that release 0.2.0 left."""

import json
import signal
import unittest

from lab_case import ROOT, STORE, LabCase, fleet_lab, main

import example_images  # isort: skip

wait_until = fleet_lab.wait_until
RELEASE = ROOT / "build/long/release-1c18fb1"
COMPOSE = """
name: shop
services:
  db:
    image: localhost/stateful:1
    environment: {VERSION: "1"}
    volumes: ["data:/data"]
    command: sh -c 'echo $$VERSION | tee -a /data/runs >>/state/runs; cat /*/runs; exec hello'
  web: {image: localhost/hello:1, ports: ["8080:8000"], deploy: {replicas: 2}}
"""


class UpgradeTest(LabCase):
    host_flags = [[], []]

    @classmethod
    def prepare_store(cls):
        if not (RELEASE / "stele-agent").exists():
            raise unittest.SkipTest("release 0.2.0 is not built; ./dev test --long builds it")
        cls.lab.programs = RELEASE

    def old(self, *words):
        return fleet_lab.run([str(RELEASE / "stele"), f"--endpoints={STORE}", "fleet", *words])

    def upgrade(self, host):
        self.lab.programs = self.programs
        host.agent.end(signal.SIGTERM)
        host.start_agent()
        self.wait_for_hosts()

    def test_no_container_restarts_and_the_data_stays(self):
        archive, file = self.lab.directory / "stateful.tar", self.lab.directory / "compose.yaml"
        example_images.write_archive(archive, [example_images.Image("localhost/stateful:1", {
            "Cmd": ["hello"], "Volumes": {"/state": {}},
            "Healthcheck": {"Test": ["CMD", "test", "-e", "/state"]}}, [])])
        for host in self.hosts:
            host.cli("load", "--input", str(archive))
        file.write_text(COMPOSE)
        self.old("apply", "-f", str(file))
        stopped = ["run", "stopped", f"--image={fleet_lab.IMAGE}", "--volume=v:/v", "--init"]
        self.old(*stopped, "--constraint=host==host2", "--", "sh", "-c", "echo kept >/v/x; hello")
        self.old("stop", "stopped")
        before = self.containers()

        for host in self.hosts:
            self.upgrade(host)
        wait_until("the volumes are recorded", lambda: 3 == len(json.loads(
            self.stele("fleet", "volumes", "-w", "json").stdout)["volumes"]))
        self.assertRegex(self.stele("fleet", "ps").stdout, r"web +running +2/2")
        self.assertEqual(self.containers(), before)

        self.stele("fleet", *stopped, "--", "sh", "-c", "cat /v/x; hello")
        self.wait_for_log("stopped", "kept")
        file.write_text(COMPOSE.replace('"1"', '"2"'))
        self.stele("fleet", "apply", "-f", file)
        self.assertEqual(self.jobs()["db"]["project"], "shop")
        self.assertEqual([line.split()[-1] for line in self.logs("db").splitlines()[:4]],
                         ["1", "2", "1", "2"])


if __name__ == "__main__":
    main()
