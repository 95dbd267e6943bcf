"""Members on hosts whose links delay or lose packets, so that TCP reacts as on a real network.

Each host is a network namespace. Its peer address is on a tun device, whose packets a thread
carries. Its client address is on a veth pair, which no fault touches. Needs root."""

import fcntl
import os
import random
import sched
import select
import subprocess
import sys
import threading
import time

from etcdctl_cluster import dying_with_parent
from gateway_client import GatewayClient
from members import as_one_cluster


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
        inside = ["nsenter", "--net", f"--target={pid}"]
        ip(inside, f"address add 10.1.{number}.2/24 dev clients", "link set clients up",
           f"address add 10.2.0.{number}/24 dev peers", "link set peers up", "link set lo up")
        member.wrap = lambda command: [*inside, *command]
        member.address, member.peer_url = f"10.1.{number}.2:2379", f"http://10.2.0.{number}:2380"
        member.client = GatewayClient(member.address)

    def close(self):
        ip([], f"link delete host{self.number}")
        os.close(self.tun)
        self.holder.communicate()


class PacketNetwork:
    def __init__(self, members):
        """The members are not started yet."""
        self._hosts = {member: Host(number, member) for number, member in enumerate(members, 1)}
        as_one_cluster(members)
        self._faults = {}
        self._is_open = True
        self._thread = threading.Thread(target=self._carry, daemon=True)
        self._thread.start()

    def set(self, some, others, delay_s=0, loss=0):
        """Changes both directions of the links between two lists of members."""
        for one in (self._hosts[member].number for member in some):
            for other in (self._hosts[member].number for member in others):
                self._faults[one, other] = self._faults[other, one] = delay_s, loss

    def close(self):
        self._is_open = False
        self._thread.join()
        for host in self._hosts.values():
            host.close()

    def _carry(self):
        tuns = {host.number: host.tun for host in self._hosts.values()}
        deliveries = sched.scheduler(time.monotonic, lambda _: None)
        while self._is_open:
            pause = deliveries.run(blocking=False)
            for tun in select.select(tuns.values(), [], [], 0.1 if pause is None else pause)[0]:
                packet = os.read(tun, 2048)
                is_ipv4, sender, receiver = packet[0] // 16 == 4, packet[15], packet[19]
                delay_s, loss = self._faults.get((sender, receiver), (0, 0))
                if is_ipv4 and receiver in tuns and random.random() >= loss:
                    deliveries.enter(delay_s, 0, os.write, (tuns[receiver], packet))
