"""Ways of sharing a volume that release 0.3.0 allows still work, with a warning."""

import json

from lab_case import fleet_lab, main
from volume_case import VolumeCase

SERVICE = {"image": fleet_lab.IMAGE, "deploy": {"update_config": {"monitor": "1s"}}}


class SharingTest(VolumeCase):
    # Without DNS on port 53, the host has no container network.
    host_flags = [["--dns-listen=127.0.0.1:5353", "--allow-volume=outer"]]

    @classmethod
    def prepare_store(cls):
        pass

    def test_services_run_without_the_container_network(self):
        service = {**SERVICE, "volumes": ["data:/d"]}
        said = self.apply("pair", json.dumps({"services": {"db": service, "web": service}}))
        self.assertEqual(self.instances("web")[0]["state"], "ready")
        self.assertIn("Warning: web is cut off from db", said)

    def test_a_job_restarts_beside_a_container_that_was_started_by_hand(self):
        (host,) = self.hosts
        self.apply("busy", json.dumps({"services": {"busy": {**SERVICE, "volumes": ["data:/d"]}}}))
        host.cli("run", "--detach", "--name=by-hand", "--network=none",
                 f"--cgroup-parent=/{self.lab.directory.name}", "--volume=stele.busy.data:/d",
                 fleet_lab.IMAGE)
        self.fleet("restart", "busy")
        self.assertIn("by-hand can write", host.agent.log_path.read_text())

    def share(self, job, volume):
        file = json.dumps({"services": {job: {**SERVICE, "volumes": ["data:/d"]}},
                           "volumes": {"data": volume}})
        self.apply(f"{job}1", file)
        said = self.apply(f"{job}2", file)
        self.shell(job, "echo shared >/d/f")
        self.assertEqual(self.shell(f"{job}2-{job}", "cat /d/f"), "shared\n")
        return said

    def test_two_projects_write_to_a_volume_with_a_name(self):
        self.assertIn("at the same time as cache", self.share("cache", {"name": "common"}))

    def test_two_projects_write_to_an_external_volume(self):
        self.hosts[0].cli("volume", "create", "outer")
        said = self.share("files", {"name": "outer", "external": True})
        self.assertNotIn("at the same time", said)


if __name__ == "__main__":
    main()
