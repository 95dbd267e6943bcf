"""Members on hosts whose links delay or lose packets, so that TCP reacts as on a real network.

Each host is a network namespace. Its peer address is on a tun device, whose packets a thread
carries. Its client address is on a veth pair, which only `unplug` touches. Needs root."""

import fcntl
import math
import os
import random
import sched
import select
import subprocess
import sys
import threading
import time
from typing import NamedTuple

from etcdctl_cluster import dying_with_parent
from gateway_client import GatewayClient
from members import as_one_cluster

QUEUE_S = 0.1  # a full link drops the packets that would wait longer


class Link(NamedTuple):
    delay_s: float = 0
    loss: float = 0
    largest_packet: float = math.inf  # larger ones vanish without an ICMP error
    bytes_per_s: float = math.inf


def enter_own_network():
    """Runs this program again in a new network namespace, or ends it as a skipped test."""
    if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
        print("skipped: network namespaces and tun devices need root")
        sys.exit(77)
    if os.environ.pop("STELE_HAS_OWN_NETWORK", None) is None:
        os.environ["STELE_HAS_OWN_NETWORK"] = "1"
        os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", *sys.argv])
    ip([], "link set lo up")
    sys.setswitchinterval(0.0005)


def ip(prefix, *commands):
    subprocess.run([*prefix, "ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)


class Host:
    def __init__(self, number, member):
        self.number = number
        self.holder = subprocess.Popen(dying_with_parent(["unshare", "--net", "cat"]), bufsize=0,
                                       stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.holder.stdin.write(b".")
        self.holder.stdout.read(1)
        self.tun = os.open("/dev/net/tun", os.O_RDWR)
        set_interface, plain_packets = 0x400454CA, 0x1001
        fcntl.ioctl(self.tun, set_interface,
                    b"peers".ljust(16, b"\0") + plain_packets.to_bytes(24, "little"))
        pid, near = self.holder.pid, f"host{number}"
        ip([], f"link set peers netns {pid}",
           f"link add {near} type veth peer name clients netns {pid}",
           f"address add 10.1.{number}.1/24 dev {near}", f"link set {near} up")
        self.inside = inside = ["nsenter", "--net", f"--target={pid}"]
        ip(inside, f"address add 10.1.{number}.2/24 dev clients", "link set clients up",
           f"address add 10.2.0.{number}/24 dev peers", "link set peers up", "link set lo up")
        member.wrap = lambda command: [*inside, *command]
        member.address, member.peer_url = f"10.1.{number}.2:2379", f"http://10.2.0.{number}:2380"
        member.client = GatewayClient(member.address)

    def misdirect_clients(self, action):
        """Frames to a hardware address that nobody has are lost, and the sender gets no error."""
        for prefix, end, device in (([], 2, f"host{self.number}"), (self.inside, 1, "clients")):
            ip(prefix, f"neighbour {action} 10.1.{self.number}.{end} dev {device} "
                       "lladdr 02:00:00:00:00:01")

    def close(self):
        ip([], f"link delete host{self.number}")
        os.close(self.tun)
        self.holder.communicate()


class PacketNetwork:
    def __init__(self, members):
        """The members are not started yet."""
        self._hosts = {member: Host(number, member) for number, member in enumerate(members, 1)}
        as_one_cluster(members)
        self._links = {}
        self._busy_until = {}
        self._is_open = True
        self._thread = threading.Thread(target=self._carry, daemon=True)
        self._thread.start()

    def set(self, some, others, **link):
        """Changes both directions of the links between two lists of members."""
        self.set_one_way(some, others, **link)
        self.set_one_way(others, some, **link)

    def set_one_way(self, senders, receivers, **link):
        for sender in (self._hosts[member].number for member in senders):
            for receiver in (self._hosts[member].number for member in receivers):
                self._links[sender, receiver] = Link(**link)

    def unplug(self, member):
        """Drops all packets between the member and its clients."""
        self._hosts[member].misdirect_clients("replace")

    def plug_in(self, member):
        self._hosts[member].misdirect_clients("delete")

    def close(self):
        self._is_open = False
        self._thread.join()
        for host in self._hosts.values():
            host.close()

    def _arrival(self, ends, size):
        """When a packet that is sent now arrives, or None if it is lost."""
        link, now = self._links.get(ends, Link()), time.monotonic()
        turn = max(now, self._busy_until.get(ends, now))
        if size > link.largest_packet or turn - now > QUEUE_S or random.random() < link.loss:
            return None
        self._busy_until[ends] = turn + size / link.bytes_per_s
        return self._busy_until[ends] + link.delay_s

    def _carry(self):
        tuns = {host.number: host.tun for host in self._hosts.values()}
        deliveries = sched.scheduler(time.monotonic, lambda _: None)
        while self._is_open:
            pause = deliveries.run(blocking=False)
            for tun in select.select(tuns.values(), [], [], 0.1 if pause is None else pause)[0]:
                packet = os.read(tun, 2048)
                is_ipv4, sender, receiver = packet[0] // 16 == 4, packet[15], packet[19]
                if not is_ipv4 or receiver not in tuns:
                    continue
                if arrival := self._arrival((sender, receiver), len(packet)):
                    deliveries.enterabs(arrival, 0, os.write, (tuns[receiver], packet))
