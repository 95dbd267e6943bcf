"""The network's own tests, against real firewalls and routes. Requests of real containers say what
works, and the commands that Stele prints must repair it.

host1 runs `web`, which publishes port 8080, and host2 runs `db`.
"""

import json
import re
import signal
import socket
import time
import unittest

from network_case import NetworkCase, Place, fleet_lab, lab_case

import host_ufw  # isort: skip

shell = host_ufw.shell
RELEASE = lab_case.ROOT / "build/long/release-44ed22e"
STORE_IN_RANGE = "10.80.1.5"


class ProjectCase(NetworkCase):
    host_flags = [[], []]

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.wait_for_subnets()
        cls.one, cls.two = cls.hosts
        services = {name: {"image": fleet_lab.IMAGE, "expose": ["8000"], "deploy": {
            "update_config": {"monitor": "1s"},
            "placement": {"constraints": [f"node.hostname=={host.name}"]}}}
            for name, host in [("web", cls.one), ("db", cls.two)]}
        services["web"]["ports"] = ["8080:8000"]
        cls.file = cls.lab.directory / "compose.yaml"
        cls.file.write_text(json.dumps({"name": "app", "services": services}))
        cls.apply()

    @classmethod
    def apply(cls, code=0):
        return cls.stele("fleet", "apply", "-f", cls.file, code=code).stderr

    def problems(self):
        time.sleep(0.3)  # the callers poll, and each call starts a program
        fleet = json.loads(self.stele("status", "-w", "json").stdout)["fleet"]
        return "\n".join(f"{each['text']}: {each['fix']}" for each in fleet["findings"]
                         if each["is_problem"])

    def wait_for_problem(self, text):
        self.wait(f"the status says {text!r}", lambda: text in self.problems())

    def assert_works(self):
        self.wait("the fleet is healthy", lambda: not self.problems())
        self.apply()
        (web,) = self.containers_of("web")
        self.assertIn("db-1", web.wget("http://db:8000/"))
        for host in self.hosts:
            self.wait("the port answers", lambda: lab_case.serves(f"{host.address}:8080"))

    def mend(self, output):
        commands = set(re.findall(r"^    on host(\d): (.*)", output, re.M))
        self.assertTrue(commands, output)
        for number, command in commands:
            shell(self.hosts[int(number) - 1], command)
        self.assert_works()

    def block(self, host, hook, rule):
        shell(host, f"nft 'add table inet site; add chain inet site rules {{ type filter hook "
                    f"{hook} priority 0; }}; add rule inet site rules {rule}'")
        self.addCleanup(shell, host, "nft delete table inet site")

    def restart(self, host, *flags):
        host.agent.end(signal.SIGTERM)
        host.flags = list(flags)
        host.start_agent()
        self.wait_for_hosts()


class FirewallTest(ProjectCase):
    def test_only_tcp_in_one_direction_shows_everywhere(self):
        self.block(self.two, "forward", "iifname stelenet-vx tcp flags syn ct state new drop")
        text = "no TCP traffic passes from host1 to the containers of host2"
        output = self.apply(code=1)
        self.assertIn(text, output)
        (web,), (db,) = self.containers_of("web"), self.containers_of("db")
        self.assertEqual(web.reachable(db.url), [])
        self.assertEqual(self.instances("db")[0]["state"], "unreachable")
        self.assertIn(text, self.stele("fleet", "hosts").stdout)
        status = self.stele("status", "--fleet", code=3).stdout
        print(output, status, sep="\n")
        self.assertRegex(status, "^healthy, .*; but the fleet has")
        metrics = lab_case.get(f"{self.two.address}:2390", "/metrics")[1]
        self.assertIn('stele_fleet_problems{kind="filtered",name="host1"} 1\n', metrics)
        self.assertIn('stele_fleet_job_ready_instances{name="db"} 0\n', metrics)
        self.mend(output)

    def test_a_tunnel_port_that_is_open_only_for_new_connections(self):
        shell(self.two, "iptables -A INPUT -p udp --dport 2391 -m state --state NEW -j ACCEPT;"
                        "iptables -A INPUT -p udp -j REJECT")
        self.addCleanup(shell, self.two, "iptables -F INPUT")
        self.wait_for_problem("no traffic passes from host1")
        self.wait_for_problem("host2 cannot reach its DNS server over UDP")
        self.mend(self.problems())

    def test_published_ports_that_are_not_forwarded(self):
        self.block(self.one, "forward", 'iifname != "stelenet*" reject')
        self.wait_for_problem("host1 does not forward TCP from published ports")
        self.assertFalse(lab_case.serves(f"{self.one.address}:8080"))
        self.mend(self.problems())


class SurroundingsTest(ProjectCase):
    def test_a_path_with_a_small_mtu(self):
        self.lab.switch.ip(f"link set {self.two.port} mtu 1400")
        self.addCleanup(self.lab.switch.ip, f"link set {self.two.port} mtu 1500")
        route = [self.two.address, "dev", fleet_lab.LINK, "mtu", "1400"]
        fleet_lab.run(["ip", "route", "add", *route])
        shell(self.two, f"ip route add {fleet_lab.CALLER_ADDRESS} dev eth0 mtu 1400")
        self.restart(self.two)  # its connections have the old MTU
        self.wait_for_problem("large packets are lost")
        self.restart(self.two, re.search(r"--network-mtu=14[02]0", self.problems())[0])
        self.assert_works()

    def test_an_administrator_on_a_vpn_that_comes_later(self):
        administrator = "10.80.0.77"
        fleet_lab.run(["ip", "address", "add", administrator, "dev", "lo"])
        shell(self.one, f"ip route add 10.80.0.64/26 via {fleet_lab.CALLER_ADDRESS} table 52;"
                        "ip rule add lookup 52")
        self.wait_for_problem("route to 10.80.0.64/26 through eth0 overlaps")
        socket.create_connection((self.one.address, 2390), 20, (administrator, 0)).close()
        shell(self.one, "ip route flush table 52")
        self.assert_works()

    def test_a_store_that_moves_to_an_address_of_the_network(self):
        fleet_lab.run(["ip", "address", "add", STORE_IN_RANGE, "dev", "lo"])
        fleet_lab.run(["iptables", "-t", "nat", "-A", "PREROUTING", "-d", STORE_IN_RANGE,
                       "-j", "DNAT", "--to", fleet_lab.CALLER_ADDRESS])
        shell(self.two, f"ip route add default via {fleet_lab.CALLER_ADDRESS}")
        self.lab.endpoints = f"{STORE_IN_RANGE}:2379"
        self.restart(self.two)
        self.lab.endpoints = lab_case.STORE
        self.wait_for_problem(f"would hide the store at {STORE_IN_RANGE}")
        self.apply(code=1)
        self.restart(self.two)
        self.assert_works()

    def test_a_hung_agent_is_a_host_that_is_down(self):
        self.two.agent.send(signal.SIGSTOP)
        self.wait_for_problem("host host2 is down")
        self.wait_for_problem("job db is down")
        self.assertNotIn("traffic", self.problems())
        self.two.agent.send(signal.SIGCONT)
        self.assert_works()

    def test_off_removes_the_network_and_on_brings_it_back(self):
        self.restart(self.two, "--network=off")
        self.wait("no route is left", lambda: "stele" not in shell(self.two, "ip route"))
        self.wait_for_problem("--network=off")
        self.stele("fleet", "stop", "db")
        self.wait("it is removed", lambda: "is removed" in self.two.agent.log_path.read_text())
        self.assertNotIn("stele", shell(self.two, "ip link; nft list ruleset; iptables -S") +
                         self.two.cli("network", "ls"))
        self.restart(self.two)
        self.wait_for_subnets()
        self.assert_works()


class NewAddressTest(ProjectCase):
    def test_containers_follow_their_host_to_a_new_address(self):
        before = self.containers()
        for host in self.hosts:
            host.agent.end()
            former, host.address = host.address, host.address + "0"
            shell(host, f"ip address delete {former}/24 dev eth0;"
                        f"ip address add {host.address}/24 dev eth0")
        self.wait("the leases have expired", lambda: not any(self.host_records()))
        for host in self.hosts:
            host.start_agent()
        self.wait_for_hosts()
        self.assert_works()
        self.assertEqual(self.containers(), before)


class PastLoginTest(ProjectCase):
    ADMINISTRATOR = "10.80.0.78"

    @classmethod
    def prepare_store(cls):
        login = (f"[7] [00100] [ts/0] [root] [pts/0] [desk] [{cls.ADMINISTRATOR}] "
                 "[2026-01-01T00:00:00,000000+00:00]")
        cls.lab.on_boot = lambda host: shell(
            host, f"ip route add default via {fleet_lab.CALLER_ADDRESS} && "
                  f"mount -t tmpfs none /var/log && echo '{login}' | utmpdump -r >/var/log/wtmp")

    def test_an_administrator_who_has_logged_out_can_return(self):
        fleet_lab.run(["ip", "address", "add", self.ADMINISTRATOR, "dev", "lo"])
        socket.create_connection((self.one.address, 2390), 20, (self.ADMINISTRATOR, 0)).close()


class UfwTest(ProjectCase):
    def test_ufw_is_enabled_and_reloaded_later(self):
        if not host_ufw.PACKAGE.exists():
            self.skipTest("ufw is missing; ./dev test --long unpacks it")
        host_ufw.enable(self.two)
        self.wait_for_problem("no traffic passes")
        self.wait_for_problem("DNS server")
        print(self.stele("status").stdout)
        self.mend(self.problems())
        shell(self.two, "ufw reload")
        self.assert_works()


class UpgradeTest(ProjectCase):
    @classmethod
    def prepare_store(cls):
        if not (RELEASE / "stele-agent").exists():
            raise unittest.SkipTest("release 0.3.0 is not built; ./dev test --long builds it")
        cls.lab.programs = RELEASE

    @classmethod
    def apply(cls, code=0):
        program = cls.lab.programs / "stele"
        return fleet_lab.run([str(program), f"--endpoints={lab_case.STORE}", "fleet", "apply", "-f",
                              str(cls.file)])

    def test_the_network_of_0_3_0_is_taken_over_and_no_container_restarts(self):
        before = self.containers()
        self.lab.programs = self.programs
        self.restart(self.one)
        self.wait_for_jobs("web", "db")
        self.restart(self.two)
        self.assert_works()
        self.assertNotIn("10.80.0.0/13", Place(self.one).run("ip", "route"))
        self.assertEqual(self.containers(), before)


if __name__ == "__main__":
    lab_case.main()
