"""./dev up --fleet: a store and three hosts with real containers, until Ctrl-C.

usage: fleet_up.py PROGRAM_DIRECTORY PORT [--once] [--docker] [--newest]
"""

import os
import pathlib
import secrets
import signal
import subprocess
import sys

import example_images
from fleet_lab import IMAGE, Lab, die_with_parent, run, wait_until
from fleet_workshop import Workshop

ZONES = ["a", "a", "b"]
TOUR_FILES = pathlib.Path("build/fleet")


def start_store(lab: Lab, port: int) -> "subprocess.Popen[bytes]":
    # The agents use a Unix socket, so that the store listens on no network but loopback.
    lab.endpoints = f"unix://{lab.directory}/store.sock"
    client, peer = f"http://127.0.0.1:{port}", f"http://127.0.0.1:{port + 1}"
    with open(lab.directory / "steled.log", "wb") as log:
        return subprocess.Popen(
            [lab.programs / "steled", f"--data-dir={lab.directory}/store",
             f"--listen-client-urls={client},{lab.endpoints}", f"--advertise-client-urls={client}",
             f"--listen-peer-urls={peer}", f"--initial-advertise-peer-urls={peer}",
             f"--initial-cluster=default={peer}"],
            stdout=log, stderr=log, start_new_session=True, preexec_fn=die_with_parent)


def prepare_tour(lab: Lab, site_address: str) -> None:
    """A builder and a CA for the user, who need not be root."""
    workshop = Workshop(lab)
    archive = lab.directory / "base.tar"
    example_images.write_archive(archive, [example_images.SHOP_BASE])
    workshop.cli("load", "--input", str(archive))
    workshop.start_ca(site_address)
    (workshop.shared / "env").write_text(
        f"export STELE_BUILDER={workshop.builder} CA_URL={workshop.acme_url}\n")
    for path in workshop.shared, *workshop.shared.iterdir():
        os.chown(path, int(os.environ.get("SUDO_UID", 0)), -1)
    TOUR_FILES.unlink(missing_ok=True)
    TOUR_FILES.symlink_to(workshop.shared)


def serve(lab: Lab, port: int, once: bool) -> None:
    stele = [str(lab.programs / "stele"), f"--endpoints=127.0.0.1:{port}", "fleet"]
    images = lab.directory / "example.tar"
    example_images.write_archive(
        images, [each for each in example_images.IMAGES if each is not example_images.SHOP])
    key = lab.directory / "secret.key"
    key.write_text(secrets.token_hex(32))
    for zone in ZONES:
        host = lab.add_host([f"--label=zone={zone}", f"--secret-key={key}"])
        host.cli("load", "--input", str(images))
        print(f"{host.name} is at {host.address}", flush=True)
    wait_until(f"all agents have registered; see the logs in {lab.directory}",
               lambda: run([*stele, "hosts"]).count(" up ") == len(ZONES))
    if once:
        run([*stele, "run", "web", f"--image={IMAGE}", "--count=3", "--port=8000"])
        print(run([*stele, "ps"]), end="")
        return
    prepare_tour(lab, lab.hosts[0].address)
    print(f"""
The fleet is up at 127.0.0.1:{port} (logs in {lab.directory}). Try, in another terminal:

  . {TOUR_FILES}/env
  {' '.join(stele)} apply --build -f examples/shop/compose.yaml
  curl http://{lab.hosts[0].address}:8080
  {' '.join(stele)} ps

To see a host die: sudo kill -KILL {lab.hosts[-1].namespaces.pid}
Ctrl-C stops everything, and deletes the store and the containers.""", flush=True)
    signal.pause()


def main() -> int:
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    lab = Lab(pathlib.Path(sys.argv[1]).resolve(), "docker" if "--docker" in sys.argv else "podman",
              "--newest" in sys.argv)
    store = start_store(lab, int(sys.argv[2]))
    try:
        lab.start()
        serve(lab, int(sys.argv[2]), "--once" in sys.argv)
    except KeyboardInterrupt:
        print("Stopping")
    except (RuntimeError, TimeoutError) as error:
        for log in sorted(lab.directory.glob("*.log")) + sorted(lab.directory.glob("*/*.log")):
            print(f"--- {log}", *log.read_text().splitlines()[-10:], sep="\n", file=sys.stderr)
        print(f"dev: {error}", file=sys.stderr)
        return 1
    finally:
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        store.kill()
        store.wait()
        lab.close()
    return 0


if __name__ == "__main__":
    sys.exit(main())
