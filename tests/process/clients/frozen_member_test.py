"""Commands go on at the other members when theirs freezes. usage: --server STELED"""

import pathlib
import signal
import sys
import warnings

from command_case import CommandCase, main
from etcdctl_cluster import free_ports
from member_process import plain_environment
from members import MembersTest
from tls_certificates import Authority

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2]))
from relay import Relay  # noqa: E402


class FrozenMemberTest(CommandCase):
    def setUp(self):
        MembersTest.setUp(self)  # without the plain cluster of CommandCase
        warnings.simplefilter("ignore", ResourceWarning)  # about the sockets of the relays

    def start_cluster(self, is_secure, freezes_leader):
        """Returns the member to freeze. Clients reach the others only once self.is_open."""
        authority = Authority(self.root, "ca")
        pair = authority.issue("member", "member")
        self.cluster = self.prepare(3, self.flags, self.binary)
        scheme = "https" if is_secure else "http"
        ports = dict(zip(self.cluster, free_ports(3)))
        for member, port in ports.items():
            member.start(
                f"--listen-client-urls=http://{member.address},{scheme}://127.0.0.1:{port}",
                f"--cert-file={pair.certificate}", f"--key-file={pair.key}")
        for member in self.cluster:
            member.count("nothing")
        self.cluster.sort(key=lambda member: member.leads() != freezes_leader)
        self.is_open = False
        listed = [ports[self.cluster[0]]]
        for member in self.cluster[1:]:
            relay = Relay(ports[member])
            self.addCleanup(relay.close)
            relay.is_refused = lambda _: not self.is_open
            listed.append(relay.port)
        self.environment = plain_environment()
        self.environment["STELE_ENDPOINTS"] = ",".join(f"{scheme}://127.0.0.1:{p}" for p in listed)
        if is_secure:
            self.environment["STELE_CACERT"] = authority.certificate
            self.stele("user", "add", "root:secret")
            self.stele("auth", "enable")
            self.environment["STELE_USER"] = "root:secret"
        return self.cluster[0]

    def spawn(self, name, *words):
        self.running[name] = self.start(*words, stdout=self.enterContext(
            open(self.root / name, "wb")))

    def expect(self, name, text):
        path = self.root / name
        self.eventually(lambda: path.exists() and text in path.read_text())

    def start_clients(self):
        self.running = {}
        self.stele("put", "/app/K", "old")
        (self.root / "in").write_text("{{key K}}")
        self.spawn("watch", "watch", "/app/K", "--rev=1")
        self.spawn("render", "render", "--prefix=/app/", f"{self.root}/in:{self.root}/out")
        self.spawn("exec", "exec", "--prefix=/app/", "--", "sh", "-c", "echo K=$K; exec sleep 200")
        self.spawn("lock", "lock", "job", "--", "sh", "-c", "echo held; exec sleep 200")
        self.spawn("lease", "lease", "keep-alive", self.stele("lease", "grant", 10).split()[1])
        self.spawn("holder", "elect", "office", "first")
        self.expect("holder", "first")
        self.spawn("waiter", "elect", "office", "second")
        self.spawn("observer", "elect", "--listen", "office")
        self.spawn("register", "service", "register", "web", "127.0.0.1:81")
        self.spawn("services", "service", "watch", "web")
        for name, text in {"watch": "old", "out": "old", "exec": "K=old", "lock": "held",
                           "lease": "TTL", "observer": "first", "services": ":81"}.items():
            self.expect(name, text)
        self.eventually(lambda: "second" in self.stele("get", "--prefix", "office/"))

    def check(self, **setup):
        victim = self.start_cluster(**setup)
        self.start_clients()
        leases = sorted(self.stele("lease", "list").split())
        self.is_open = True
        victim.process.send_signal(signal.SIGSTOP)

        self.eventually(lambda: self.run_stele("get", "k")[0] == 0)
        for command in ("put /app/K between", "put /app/K new", "del k", "member list",
                        "lock other -- true"):
            self.stele(*command.split())
        for name, text in {"watch": "new", "out": "new", "exec": "K=new"}.items():
            self.expect(name, text)
        self.assertEqual((self.root / "watch").read_text().split()[2::3], ["old", "between", "new"])
        self.assertEqual(sorted(self.stele("lease", "list").split()), leases)
        for name, process in self.running.items():
            self.assertIsNone(process.poll(), (self.root / name).read_text())

        self.running["holder"].terminate()
        self.spawn("register2", "service", "register", "web", "127.0.0.1:82")
        for name, text in {"waiter": "second", "observer": "second", "services": ":82"}.items():
            self.expect(name, text)
        listed = self.stele("member", "list").splitlines()
        self.stele("move-leader", next(
            line.split(",")[0] for line in listed if self.cluster[1].peer_url in line))

    def test_a_follower(self):
        self.check(is_secure=False, freezes_leader=False)

    def test_the_leader_with_tls_and_a_login(self):
        self.check(is_secure=True, freezes_leader=True)


if __name__ == "__main__":
    main()
