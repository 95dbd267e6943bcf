"""Three hosts with real containers: updates, and the failure of a host, an agent or the store."""

import json
import pathlib
import signal
import socket
import time

from lab_case import IDLE_SHARE_MAX, DiscoveryClient, LabCase, fleet_lab, get, main, resolve, serves

wait_until = fleet_lab.wait_until


def cpu_seconds(pid):
    """Exact, unlike the ticks in /proc/PID/stat, but without threads that have ended."""
    return sum(int(task.read_text().split()[0])
               for task in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


class FailuresTest(LabCase):
    """The cases run in the order of their names, on one job."""

    WEB = ["--count=5", "--port=8000", "--memory=64m", "--cpus=0.2"]

    def setUp(self):
        self.flags = self.WEB + (["--update-monitor=1s", "--update-parallelism=3"]
                                 if self.short else [])
        if "web" not in self.jobs():
            self.run_job("web", *self.flags)

    def tearDown(self):
        self.print_logs_after_failure()

    def serving(self, host, service="web"):
        return [address for address in resolve(host, service) if serves(address)]

    def test_1_five_instances_answer_by_name(self):
        for host in self.hosts:
            wait_until("DNS has all", lambda: len(resolve(host, "web")) == 5)
            self.assertEqual(resolve(host, "web"), resolve(host, "web", "+tcp"))
        answers = {get(address)[1] for address in resolve(self.hosts[0], "web")}
        self.assertEqual(answers, {f"hello from {each['id']} on {each['host']}\n"
                                   for each in self.instances("web")})
        self.assertEqual(len(answers), 5)
        self.assertEqual(len({each["host"] for each in self.instances("web")}), 3)

    def test_2_a_rolling_update_and_a_failed_one_lose_no_request(self):
        with DiscoveryClient(self.hosts[0], "web") as client:
            self.run_job("web", *self.flags, "--env=GREETING=hi")
            updated = self.containers()
            failed = self.run_job("web", *self.flags, "--", "false", code=1)
            self.assertRegex(failed.stderr, "returns to version 2: version 3 failed on host.: "
                                            "exited with code 1")
            wait_until("the failed ones are gone", lambda: len(self.instances("web")) == 5)
        print(f"{len(client.answers)} requests, {len(client.failures)} lost")
        self.assertEqual(client.failures, [])
        self.assertEqual({answer.split()[0] for answer in client.answers}, {"hello", "hi"})
        self.assertEqual(self.containers(), updated)

    def test_3_a_store_outage_and_restarts_of_agent_and_engine_restart_nothing(self):
        before = self.containers()
        with DiscoveryClient(self.hosts[0], "web") as client:
            self.hosts[1].agent.end(signal.SIGKILL)
            self.hosts[1].start_agent()
            self.hosts[2].engine.end(signal.SIGKILL)
            self.hosts[2].start_engine()
            self.wait_for_hosts()
            self.kill_store()
            time.sleep(11 if self.short else 60)
            for host in self.hosts:
                self.assertEqual(len(self.serving(host)), 5)
            self.start_store()
            self.wait_for_hosts()
            # Long enough for every lease that was not renewed to expire.
            time.sleep(1 if self.short else 25)
        self.assertEqual(client.failures, [])
        self.assertEqual(self.containers(), before)
        self.assertEqual(self.jobs()["web"]["ready"], 5)

    def test_4_an_idle_agent_is_small(self):
        span = 1 if self.short else 20
        pids = [host.agent.pid for host in self.hosts]
        before = [cpu_seconds(pid) for pid in pids]
        time.sleep(span)
        for pid, used in zip(pids, before):
            percent = 100 * (cpu_seconds(pid) - used) / span
            status = pathlib.Path(f"/proc/{pid}/status").read_text()
            mebibytes = int(status.split("VmRSS:")[1].split()[0]) / 1024
            print(f"idle agent: {percent:.2f} % of a core, {mebibytes:.1f} MiB")
            if "libasan" not in pathlib.Path(f"/proc/{pid}/maps").read_text():
                self.assertLess(mebibytes, 40)
                self.assertLess(percent, 5 if self.short else 100 * IDLE_SHARE_MAX)

    def test_5_the_instances_of_a_killed_host_serve_elsewhere(self):
        victim = next(host for host in self.hosts if any(
            "scheduler" in line and line.startswith(host.name)
            for line in self.stele("fleet", "hosts").stdout.splitlines()))
        survivor = next(host for host in self.hosts if host is not victim)

        def has_recovered():
            addresses = resolve(survivor, "web")
            return len(addresses) == 5 and all(
                not address.startswith(victim.address) and serves(address) for address in addresses)

        start = time.monotonic()
        victim.kill()
        wait_until("five instances serve", has_recovered)
        self.assert_within("failover", time.monotonic() - start, 15)
        victim.boot()
        self.wait_for_hosts()
        wait_until("its old containers are gone", lambda: not victim.podman("ps", "--all", "-q"))
        if not self.short:
            with DiscoveryClient(survivor, "web") as client:
                wait_until("it has work again", lambda: len(self.instances("web")) == 5 and any(
                    each["host"] == victim.name for each in self.instances("web")))
            self.assertEqual(client.failures, [])

    def test_6_a_response_outlives_the_end_of_another_container(self):
        if self.engine != "podman":
            return  # Docker sets the MAC address of its bridge
        # A job of `fleet run` would join the fleet's network, and not use podman's bridge.
        container = {"image": fleet_lab.IMAGE, "ports": [{"container": 8000}],
                     "health": {"command": ["true"]},
                     "command": ["nc", "-ll", "-p", "8000", "-e", "sh", "-c", "sleep 1; echo done"]}
        self.stele("put", "/stele/fleet/jobs/slow",
                   json.dumps({"format": 1, "current": {"spec": {"container": container}}}))
        wait_until("it is placed", lambda: self.instances("slow"))
        host = self.host_of(self.instances("slow")[0])
        wait_until("DNS has it", lambda: resolve(host, "slow"))
        # As the port of a container. A bridge takes the lowest MAC address among its ports.
        host.namespaces.ip("link add other address 00:00:00:00:00:02 master podman0 type veth")
        with socket.create_connection(resolve(host, "slow")[0].split(":"), timeout=30) as request:
            host.namespaces.ip("link delete other")
            self.assertEqual(request.recv(10), b"done\n")


class ExclusiveTest(LabCase):
    """Each instance appends its name to one file, ten times a second."""

    host_flags = [["--allow-mount=any", "--ttl=5s"]] * 2

    def writers(self, path):
        """The instances in the order of their lines, without repetitions."""
        names = path.read_text().split()
        return [name for i, name in enumerate(names) if i == 0 or name != names[i - 1]]

    def test_it_never_runs_twice(self):
        path = self.lab.directory / "writers"
        path.touch()
        self.run_job("single", "--exclusive", "--disposable", f"--volume={path}:/writers",
                     "--", "sh", "-c",
                     "trap '' TERM; while :; do echo $FLEET_INSTANCE >>/writers; sleep 0.1; done")

        def hang(host):
            host.agent.send(signal.SIGSTOP)
            host.engine.send(signal.SIGSTOP)
            return lambda: [each.send(signal.SIGCONT) for each in (host.engine, host.agent)]

        def cut_off(host):
            host.set_connected(False)
            return lambda: host.set_connected(True)

        for fault in (hang, cut_off):
            (instance,) = self.instances("single")
            host = self.host_of(instance)
            heal = fault(host)
            wait_until("another instance runs", lambda: self.writers(path)[-1] != instance["id"])
            time.sleep(1)
            heal()
            wait_until("the old container is gone", lambda: not host.podman("ps", "--all", "-q"))
            self.wait_for_hosts()
        writers = self.writers(path)
        self.assertGreaterEqual(len(writers), 3)
        self.assertEqual(len(writers), len(set(writers)), writers)


if __name__ == "__main__":
    main()
