"""Lab hosts with real RAUC on two file slots, and a simulated boot loader.

A slot holds one line of JSON that says how its system behaves. RAUC has a configuration and a
message bus of its own on each host, and the reboot command only creates a file.
"""

import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import time
import uuid

from bundle_server import BundleServer

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))

import lab_case  # noqa: E402
from flag_defaults import with_defaults  # noqa: E402
from lab_case import fleet_lab  # noqa: E402

RAUC_BIN = lab_case.ROOT / "build/rauc/bin"
GRUB_WRAPPER = lab_case.ROOT / "tools/host_image/root/usr/local/bin/grub-editenv"
SLOT_BYTES = 4 << 20

SYSTEM_CONF = """[system]
compatible=lab
bootloader=grub
grubenv={0}/grubenv
statusfile={0}/rauc.status
mountprefix=/run/rauc
activate-installed=false
[keyring]
path={0}/../trusted.pem
[slot.rootfs.0]
device={0}/A.img
type=raw
bootname=A
[slot.rootfs.1]
device={0}/B.img
type=raw
bootname=B
"""

BUS_CONF = """<busconfig><listen>unix:path={0}/bus</listen><policy context="default">
<allow own="*"/><allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>"""


def system_image(version, boots=True, healthy=True):
    return json.dumps({"version": version, "boots": boots, "healthy": healthy}).encode() + b"\n"


class SlotHost(fleet_lab.Host):
    def __init__(self, lab, number, member_flags):
        super().__init__(lab, number, [])
        self.member_flags = member_flags  # of its steled, if it has one
        self.member = None
        self.booted = []  # the slot of each try
        self.config = self.directory / "system.conf"
        self.config.write_text(SYSTEM_CONF.format(self.directory))
        (self.directory / "bus.conf").write_text(BUS_CONF.format(self.directory))
        (self.directory / "A.img").write_bytes(system_image("1").ljust(SLOT_BYTES, b"\0"))
        (self.directory / "B.img").write_bytes(bytes(SLOT_BYTES))
        self.grubenv("set", "ORDER=A B", "A_OK=1", "A_TRY=0", "B_OK=0", "B_TRY=0")
        # As in the reference image, RAUC finds a wrapper before GRUB's own program.
        wrapper = self.directory / "bin/grub-editenv"
        wrapper.parent.mkdir()
        wrapper.write_text(GRUB_WRAPPER.read_text().replace("/usr/bin/", f"{RAUC_BIN}/"))
        wrapper.chmod(0o755)
        self.environment["PATH"] = f"{wrapper.parent}:{RAUC_BIN}:{self.environment['PATH']}"
        self.environment["DBUS_SYSTEM_BUS_ADDRESS"] = f"unix:path={self.directory}/bus"

    def grubenv(self, *words):
        command = [str(RAUC_BIN / "grub-editenv"), f"{self.directory}/grubenv", *words]
        return dict(line.split("=") for line in fleet_lab.run(command).splitlines())

    def inside(self, *words):
        return fleet_lab.run([*self.namespaces.enter, *map(str, words)], self.environment)

    def load_system(self):
        """Chooses a slot as tools/host_image/grub.cfg does."""
        env = self.grubenv("list")
        bootable = [slot for slot in env["ORDER"].split() if env[f"{slot}_OK"] == "1"]
        slot = next((slot for slot in bootable if env[f"{slot}_TRY"] == "0"), bootable[-1])
        self.grubenv("set", f"{slot}_TRY=1")
        self.booted.append(slot)
        system = json.loads((self.directory / f"{slot}.img").read_bytes().split(b"\n")[0])
        return system if system["boots"] else self.load_system()

    def boot(self):
        self.system = self.load_system()
        (self.directory / "reboot").unlink(missing_ok=True)
        (self.directory / "bus").unlink(missing_ok=True)
        (self.directory / "boot_id").write_text(f"{uuid.uuid4()}\n")
        super().boot()

    def start_engine(self):
        self.inside("mount", "--bind", self.directory / "boot_id",
                    "/proc/sys/kernel/random/boot_id")
        if self.member_flags:
            self.member = self.start("steled", [str(self.lab.programs / "steled"),
                                                *self.member_flags])
        self.start("bus", ["dbus-daemon", "--nofork", f"--config-file={self.directory}/bus.conf"])
        fleet_lab.wait_until("the bus listens", (self.directory / "bus").exists)
        self.start("rauc", ["rauc", f"--conf={self.config}", "service",
                            f"--override-boot-slot={self.booted[-1]}"])
        super().start_engine()

    def start_agent(self):
        healthy = self.system["healthy"]
        self.flags = [f"--update-rauc-config={self.config}",
                      f"--update-running-version={self.system['version']}",
                      f"--update-reboot-command=touch {self.directory}/reboot",
                      f"--update-health-command={'true' if healthy else 'false'}",
                      f"--update-health-timeout={'2m' if healthy else '8s'}"]
        super().start_agent()

    def wants_reboot(self):
        return (self.directory / "reboot").exists()

    def shut_down(self):
        for program in filter(None, [self.agent, self.member]):
            program.end(signal.SIGTERM)
        self.kill()


class UpdateCase(lab_case.LabCase):
    has_members = False  # each host runs a member of the store
    host_count = 1

    @classmethod
    def setUpClass(cls):
        cls.lab = fleet_lab.Lab(cls.programs)
        cls.addClassCleanup(cls.lab.close)
        cls.lab.start()
        for name in ["trusted", "other"]:
            path = cls.lab.directory / name
            fleet_lab.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                           "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
                           "-keyout", f"{path}.key", "-out", f"{path}.pem"])
        cls.server = BundleServer(fleet_lab.CALLER_ADDRESS, cls.lab.directory)
        numbers = range(1, cls.host_count + 1)
        if cls.has_members:
            cls.lab.endpoints = ",".join(f"{fleet_lab.NETWORK}.{n}:2379" for n in numbers)
        else:
            cls.lab.endpoints = lab_case.STORE
            cls.start_store()
            cls.addClassCleanup(cls.kill_store)
        cls.hosts = cls.lab.hosts
        for number in numbers:
            cls.hosts.append(SlotHost(cls.lab, number, cls.has_members and cls.member(number)))
            cls.hosts[-1].boot()
        cls.wait_for_hosts()
        fleet_lab.wait_until("all hosts have marked their slot good", lambda: all(
            host.grubenv("list")["A_TRY"] == "0" for host in cls.hosts))
        fleet_lab.wait_until("all hosts report", lambda: cls.host_count == len(
            [host for host in cls.status()["hosts"] if host["slot"]]))

    @classmethod
    def member(cls, number):
        url = f"http://{fleet_lab.NETWORK}.{number}"
        cluster = ",".join(f"m{n}=http://{fleet_lab.NETWORK}.{n}:2380"
                           for n in range(1, cls.host_count + 1))
        return [f"--name=m{number}", "--data-dir=store", f"--initial-cluster={cluster}",
                f"--listen-client-urls={url}:2379", f"--advertise-client-urls={url}:2379",
                f"--listen-peer-urls={url}:2380", f"--initial-advertise-peer-urls={url}:2380"]

    @classmethod
    def stele(cls, *words, code=0):
        """With `code` None, any exit code is accepted."""
        done = subprocess.run(
            [cls.programs / "stele", f"--endpoints={cls.lab.endpoints}", *map(str, words)],
            capture_output=True, text=True, timeout=2 * fleet_lab.PATIENCE_S, check=False)
        assert code in (None, done.returncode), f"{words}: {done.returncode}\n{done.stderr}"
        return done

    @classmethod
    def status(cls):
        answers = []
        fleet_lab.wait_until("the store answers", lambda: answers.append(
            cls.stele("fleet", "update", "status", "-w", "json", code=None).stdout) or answers[-1])
        return json.loads(answers[-1])

    def bundle(self, version, key="trusted", compatible="lab", padding=1 << 16, **behavior):
        path = self.lab.directory / f"{uuid.uuid4()}.raucb"
        with tempfile.TemporaryDirectory(dir=self.lab.directory) as name:
            content = pathlib.Path(name)
            (content / "root.img").write_bytes(system_image(version, **behavior) +
                                               os.urandom(padding))
            (content / "manifest.raucm").write_text(
                f"[update]\ncompatible={compatible}\nversion={version}\n"
                "[bundle]\nformat=plain\n[image.rootfs]\nfilename=root.img\n")
            fleet_lab.run([str(RAUC_BIN / "rauc"), "bundle", f"--cert={path.parent}/{key}.pem",
                           f"--key={path.parent}/{key}.key", name, str(path)])
        return path

    def start_rollout(self, bundle, version, *flags, code=0):
        url = f"http://{fleet_lab.CALLER_ADDRESS}:{self.server.server_port}/{bundle.name}"
        return self.stele("fleet", "update", "start", f"--bundle={url}", f"--version={version}",
                          *with_defaults(flags, "--soak=0s"), code=code)

    def reboot(self, host):
        host.shut_down()
        host.boot()

    def run_until(self, what, condition):
        """Reboots the hosts that ask for it, until the status meets the condition."""
        def is_met():
            for host in self.hosts:
                if host.wants_reboot():
                    self.reboot(host)
            time.sleep(0.4)
            return condition(self.status())
        fleet_lab.wait_until(what, is_met, 3 * fleet_lab.PATIENCE_S)
        return self.status()

    def run_to_end(self):
        at_rest = {"idle", "waiting", "done", "failed", "cancelled"}
        status = self.run_until("the rollout ends", lambda status: (
            status["rollout"]["state"] != "running" and
            all(host["step"] in at_rest for host in status["hosts"])))
        self.assertEqual(self.holders(), [])
        return status

    def holders(self):
        groups = json.loads(self.stele("reboot-lock", "status", "-w", "json").stdout)
        return [holder["id"] for holder in groups[0]["holders"]]

    def drained(self):
        hosts = json.loads(self.stele("fleet", "hosts", "-w", "json").stdout)["hosts"]
        return [host["name"] for host in hosts if host["drained"]]

    def tearDown(self):
        self.print_logs_after_failure()
        self.stele("fleet", "update", "abort", code=None)


def main():
    if not RAUC_BIN.exists():
        print("skipped: RAUC is missing; ./dev test unpacks it")
        sys.exit(lab_case.SKIPPED)
    if not os.path.exists("/dev/loop-control"):
        print("skipped: RAUC needs loop devices to mount a bundle")
        sys.exit(lab_case.SKIPPED)
    lab_case.main()
