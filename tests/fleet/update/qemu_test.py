"""The reference host image under qemu: an update, a power cut, two bad systems, joining, and the
manual's tour on cgroup v2.

The guest runs in a network namespace that has no way out.
"""

import argparse
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import time
import unittest

from bundle_server import BundleServer

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.insert(0, str(ROOT / "tools/lab"))
sys.path.insert(0, str(ROOT / "tests/fleet/process"))

import example_images  # noqa: E402
import fleet_lab  # noqa: E402
import fleet_up  # noqa: E402
from tour_test import take_tour  # noqa: E402

PATIENCE_S = 1200
SKIPPED = 77
# The versions of the system that are built before each case starts.
VERSIONS = {"UpdateTest": "123", "GuardTest": "14", "JoinTest": "2", "TourTest": ""}
# What the test prints of the serial console.
NOTABLE = re.compile("Booting slot|cannot be loaded|host update|info stele-agent|not marked good w|"
                     "Kernel panic|cannot be started|reboot: |known to be good")

IMPORT_UNIT = f"""[Unit]
Before=stele-agent.service
[Service]
Type=oneshot
ExecStart=podman import --change=CMD=/bin/hello /hello.tar {fleet_lab.IMAGE}
"""


def write(path, text):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)


def build_images(programs, directory, versions):
    settings = directory / "guest"
    shutil.copytree(ROOT / "tools/host_image/settings", settings)
    write(settings / "stele", "ETCD_NAME=guest\nETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379\n"
                              "ETCD_ADVERTISE_CLIENT_URLS=http://127.0.0.1:2379\n")
    with open(settings / "stele-agent", "a") as file:
        file.write("STELE_TTL=60s\nSTELE_COMMAND_TIMEOUT=30s\n")
    units = "etc/systemd/system"
    # Only version 1 has the container image, so later versions find it on the data partition.
    write(directory / f"1/{units}/import.service", IMPORT_UNIT)
    write(directory / f"1/{units}/stele-agent.service.d/test.conf",
          "[Unit]\nWants=import.service\n")
    fleet_lab.write_image(directory / "1/hello.tar")
    (directory / "2").mkdir()
    write(directory / "3/usr/lib/systemd/systemd", "not a program\n")
    write(directory / "4/usr/bin/stele-agent", "#!/bin/sh\nexec sleep infinity\n")
    (directory / "4/usr/bin/stele-agent").chmod(0o755)
    write(directory / f"4/{units}/stele-boot-guard.service.d/test.conf",
          "[Service]\nEnvironment=DEADLINE=90s\n")
    for version in versions:
        build_image(programs, directory, version, [settings] if version == "1" else [])


def build_image(programs, directory, version, settings):
    subprocess.run([sys.executable, "-B", ROOT / "tools/host_image/build.py",
                    f"--programs={programs}", f"--version={version}", f"--output={directory}",
                    f"--keys={directory}/keys", f"--overlay={directory / version}",
                    "--data-size=2", "--settings", *settings], check=True)


class QemuTest(unittest.TestCase):
    programs = None
    directory = None
    store_flags = ["--endpoints=127.0.0.1:2379"]
    ports = [2379]

    def setUp(self):
        self.server = BundleServer("127.0.0.1", self.directory)
        self.console = self.directory / "console.log"
        self.console.write_text("")
        self.printed = 0
        self.started = time.monotonic()
        self.qemu = subprocess.Popen(
            ["qemu-system-x86_64", "-accel", "tcg", "-m", "1024", "-display", "none",
             "-serial", f"file:{self.console}", "-monitor", "stdio", "-device", "virtio-rng-pci",
             "-nic", "user,model=virtio-net-pci" + "".join(
                 f",hostfwd=tcp::{port}-:{port}" for port in self.ports),
             "-drive", f"file={self.directory}/guest.img,format=raw,if=virtio,cache=unsafe"],
            stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, bufsize=0, start_new_session=True,
            preexec_fn=fleet_lab.die_with_parent)
        self.addCleanup(self.qemu.stdin.close)
        self.addCleanup(self.qemu.wait)
        self.addCleanup(self.qemu.kill)

    def console_lines(self):
        text = re.sub(r"\x1b\[[0-9;?]*[A-Za-z]|\r", "", self.console.read_bytes().decode("latin-1"))
        return text.split("\n")[:-1]

    def boots(self):
        return "".join(re.findall(r"Booting slot (\w)", "\n".join(self.console_lines())))

    def this_boot(self):
        return "\n".join(self.console_lines()).rpartition("Booting slot")[2]

    def cut_power(self):
        """Resets the guest, and returns when GRUB has chosen a slot and counted the try."""
        boots = self.boots()
        self.qemu.stdin.write(b"system_reset\n")
        fleet_lab.wait_until("GRUB chooses a slot", lambda: self.boots() != boots, PATIENCE_S)

    def stele(self, *words):
        return subprocess.run([self.programs / "stele", *self.store_flags,
                               "--command-timeout=30s", *words], capture_output=True, text=True,
                              timeout=PATIENCE_S, check=False)

    def succeed(self, *words):
        done = self.stele(*words)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def wait_for(self, what, condition):
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline and self.qemu.poll() is None:
            time.sleep(5)
            answer = self.stele("fleet", "update", "status", "-w", "json").stdout
            lines = self.console_lines()
            for line in filter(NOTABLE.search, lines[self.printed:]):
                print(f"{time.monotonic() - self.started:5.0f} s | {line}", flush=True)
            self.printed = len(lines)
            status = json.loads(answer or "{}")
            if status.get("hosts") and status["hosts"][0]["up"] and condition(status):
                return status
        self.fail("\n".join([f"gave up waiting until {what}", *self.console_lines()[-60:]]))

    def roll_out(self, version, ends_on=("B", "2")):
        url = f"http://10.0.2.2:{self.server.server_port}/stele-host-{version}.raucb"
        self.succeed("fleet", "update", "start", f"--bundle={url}", f"--version={version}",
                     "--soak=0s", "--force-drain")
        status = self.wait_for(f"the rollout of {version} ends", lambda status: (
            status["rollout"]["state"] != "running" and
            status["hosts"][0]["step"] in ["done", "failed"]))
        print(self.succeed("fleet", "update", "status"), flush=True)
        self.assertEqual((status["hosts"][0]["slot"], status["hosts"][0]["version"]), ends_on)
        self.assertNotIn("update:", self.succeed("reboot-lock", "status"))
        return status["rollout"]


class UpdateTest(QemuTest):
    def test_an_update_and_a_system_that_does_not_boot(self):
        self.wait_for("slot A is good", lambda _: any(
            "marking slot A good" in line for line in self.console_lines()))
        self.succeed("put", "kept", "since version 1")

        self.assertEqual(self.roll_out("2")["state"], "done")
        self.assertEqual(self.boots(), "AB")
        self.assertIn("marking slot B good", "\n".join(self.console_lines()))

        self.cut_power()
        self.cut_power()
        self.assertEqual(self.boots(), "ABBB")
        status = self.wait_for("the agent runs", lambda _: "info stele-agent" in self.this_boot())
        self.assertEqual((status["hosts"][0]["slot"], status["hosts"][0]["version"]), ("B", "2"))
        self.assertIn("slot B is known to be good", self.this_boot())

        self.assertIn("version 3 did not boot", self.roll_out("3")["cause"])
        self.assertEqual(self.boots(), "ABBBAB")
        self.succeed("fleet", "update", "abort")

        with self.subTest("the data partition keeps the store and the container image"):
            self.assertIn("since version 1", self.succeed("get", "kept"))
            self.succeed("fleet", "run", "web", f"--image={fleet_lab.IMAGE}", "--port=8000",
                         "--update-monitor=1s", "--timeout=5m")
            print(self.succeed("fleet", "ps"), flush=True)


class GuardTest(QemuTest):
    def test_a_system_whose_agent_does_not_start(self):
        self.wait_for("slot A is good", lambda _: "marking slot A good" in self.this_boot())
        self.succeed("fleet", "run", "web", f"--image={fleet_lab.IMAGE}", "--port=8000",
                     "--update-monitor=1s", "--timeout=5m")
        self.assertIn("its agent did not start", self.roll_out("4", ends_on=("A", "1"))["cause"])
        self.assertEqual(self.boots(), "ABA")
        self.assertIn("slot B was not marked good within 90s", "\n".join(self.console_lines()))


class JoinTest(QemuTest):
    """The store runs outside the guest, which has only a token."""

    def setUp(self):
        host = "192.0.2.1"
        address = f"{host}:3379"
        fleet_lab.run(f"ip address add {host}/32 dev lo".split())
        store = subprocess.Popen(
            [self.programs / "steled", "--init", f"--advertise={address}",
             f"--data-dir={self.directory}/store"], preexec_fn=fleet_lab.die_with_parent)
        self.addCleanup(store.wait)
        self.addCleanup(store.kill)
        root = self.directory / "store/pki/root"
        self.store_flags = [f"--endpoints=https://{address}", f"--cacert={root}/ca.crt",
                            f"--cert={root}/client.crt", f"--key={root}/client.key"]
        fleet_lab.wait_until("the store runs", lambda: self.stele("get", "a").returncode == 0)
        settings = self.directory / "guest"
        (settings / "stele").unlink()
        self.succeed("member", "invite", "--agent", f"--out={settings}/token")
        write(settings / "stele-agent",
              f"STELE_JOIN={address}\nSTELE_JOIN_TOKEN_FILE=/var/settings/token\n"
              "STELE_TTL=60s\nSTELE_COMMAND_TIMEOUT=30s\n")
        build_image(self.programs, self.directory, "1", [settings])
        super().setUp()

    def test_a_host_joins_and_keeps_its_identity_through_an_update(self):
        self.wait_for("slot A is good", lambda _: "marking slot A good" in self.this_boot())
        users = self.succeed("user", "list").split()
        self.assertEqual(len(users), 2, users)
        self.assertEqual(self.roll_out("2")["state"], "done")
        self.assertEqual(self.boots(), "AB")
        self.assertEqual(self.succeed("user", "list").split(), users)
        self.succeed("fleet", "run", "web", f"--image={fleet_lab.IMAGE}", "--port=8000",
                     "--update-monitor=1s", "--timeout=5m")


class TourTest(QemuTest):
    """The guest has the addresses of all three hosts. The store, builder and CA run outside."""

    ports = [80, 443, 2390, 8080]

    def setUp(self) -> None:
        lab = fleet_lab.Lab(self.programs)
        self.addCleanup(lab.close)
        lab.start()
        for address in "10.0.2.15", *(f"{fleet_lab.NETWORK}.{number}" for number in (1, 2, 3)):
            # The guest would drop a packet from its own address.
            fleet_lab.run(f"ip route add local {address} dev {fleet_lab.LINK} "
                          f"src {fleet_lab.CALLER_ADDRESS}".split())
        store = fleet_up.start_store(lab, 2379)
        self.addCleanup(store.wait)
        self.addCleanup(store.kill)
        settings = self.directory / "guest"
        (settings / "stele").unlink()
        write(settings / "hostname", "host1\n")
        write(settings / "secret.key", os.urandom(32).hex())
        write(settings / "stele-agent",
              "STELE_ENDPOINTS=10.0.2.2:2379\nSTELE_SECRET_KEY=/var/settings/secret.key\n"
              "STELE_TTL=60s\nSTELE_COMMAND_TIMEOUT=30s\nSTELE_DNS_UPSTREAM=none\n")
        build_image(self.programs, self.directory, "1", [settings])
        super().setUp()
        (self.directory / "build").mkdir()
        (self.directory / "examples").symlink_to(ROOT / "examples")
        os.chdir(self.directory)
        fleet_up.prepare_tour(lab, f"{fleet_lab.NETWORK}.1")

    def test_the_tour_and_a_memory_limit_on_cgroup_v2(self) -> None:
        images = self.directory / "images.tar"
        built = example_images.SHOP, example_images.SHOP_BASE
        example_images.write_archive(
            images, [each for each in example_images.IMAGES if each not in built])
        self.wait_for("slot A is good", lambda _: "marking slot A good" in self.this_boot())
        greedy = self.stele(
            "fleet", "run", "greedy", f"--image={fleet_lab.IMAGE}", "--memory=32m", "--restart=no",
            "--port=8000", "--", "sh", "-c",
            "cat /sys/fs/cgroup/memory.max; exec dd if=/dev/zero of=/dev/null bs=100M count=1")
        print(greedy.stderr, flush=True)
        self.assertIn("exited with code 137", greedy.stderr)
        self.assertIn(f"| {32 << 20}\n", self.succeed("fleet", "logs", "greedy"))
        self.succeed("fleet", "stop", "greedy")
        self.succeed("fleet", "push", f"--archive={images}")
        take_tour(self, self.directory, self.programs, PATIENCE_S)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--programs", type=pathlib.Path, required=True)
    parser.add_argument("--images", type=pathlib.Path, help="built by the outer run")
    parser.add_argument("case", choices=VERSIONS)
    arguments = parser.parse_args()
    if arguments.images:
        fleet_lab.run("ip link set lo up".split())
        QemuTest.programs, QemuTest.directory = arguments.programs, arguments.images
        unittest.main(argv=[sys.argv[0], "-v", arguments.case])
    if os.geteuid() != 0 or os.uname().machine != "x86_64":
        print("skipped: the image is built as root on x86-64")
        return SKIPPED
    needed = ["qemu-system-x86_64", "mmdebstrap", ROOT / "build/rauc/bin/rauc"]
    if not all(map(shutil.which, needed)):
        print("skipped: qemu, mmdebstrap or RAUC is missing; ./dev test --long provides them")
        return SKIPPED
    with tempfile.TemporaryDirectory(dir=ROOT / "build") as directory:
        build_images(arguments.programs, pathlib.Path(directory), VERSIONS[arguments.case])
        code = subprocess.run(["unshare", "--net", sys.executable, "-B", *sys.argv,
                               f"--images={directory}"], check=False).returncode
        print("The serial console is in", shutil.copy(f"{directory}/console.log",
                                                      ROOT / "build/host-image"))
        return code


if __name__ == "__main__":
    sys.exit(main())
