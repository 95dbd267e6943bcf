#!/usr/bin/env python3
"""The packages in a clean Debian: installed, used, upgraded with their data, removed, purged.

    package_test.py --build DIR --packages DIR [--boot]

Makes the packages from the programs in the build directory first. --boot runs systemd in the root,
so that the unit and all that it forbids are used, too. Needs root; ends with 77 without.
"""

import argparse
import os
import pathlib
import socket
import re
import shutil
import subprocess
import sys
import tempfile

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/process/harness/python"))

from debian_root import BootedRoot, DebianRoot, make_base  # noqa: E402
from round_trip import check_round_trip  # noqa: E402
from secure_service import check_secure_cluster  # noqa: E402

NAMES = ["stele-server", "stele-client"]
UNIT = "stele.service"
WANTED = "/etc/systemd/system/multi-user.target.wants/"
# What a package leaves in any Debian: notes of the package tools, and caches.
NOTES = ("/var/lib/dpkg/", "/var/lib/apt/", "/var/cache/", "/var/log/", "/var/lib/systemd/",
         "/etc/machine-id", "/etc/.pwd.lock", "/var/lib/pam/")


def step(text):
    print(f"--- {text}", flush=True)


def earlier(package, directory):
    """The same package as an earlier version."""
    tree = directory / "tree"
    subprocess.run(["dpkg-deb", "-R", package, tree], check=True)
    control = tree / "DEBIAN/control"
    lines = control.read_text().splitlines()
    control.write_text("\n".join("Version: 0.0.1" if line.startswith("Version:") else line
                                 for line in lines) + "\n")
    target = directory / package.name.replace(package.name.split("_")[1], "0.0.1")
    subprocess.run(["dpkg-deb", "-Znone", "-b", tree, target], check=True,
                   stdout=subprocess.DEVNULL)
    shutil.rmtree(tree)
    return target


def bring(packages, root):
    """The packages, earlier and new, in the root. Answers their paths there."""
    directory = root.path / "srv/packages"
    directory.mkdir(mode=0o755)
    for package in packages:
        earlier(package, directory)
        shutil.copy(package, directory)
    inside = sorted(f"/srv/packages/{each.name}" for each in directory.iterdir())
    return [each for each in inside if "_0.0.1_" in each], [each for each in inside
                                                            if "_0.0.1_" not in each]


def check_unit(root):
    """Rates the unit's protection, where 10 is none and below 2 is called OK."""
    root.run("systemd-analyze", "verify", "--man=no", UNIT)
    root.run("systemd-analyze", "security", "--offline=true", "--threshold=15", UNIT)


def check_build_depends():
    """debian/control asks for nothing that `./dev` does not install."""
    control = (SOURCE / "debian/control").read_text()
    wanted = re.search(r"^Build-Depends:\n((?: .*\n)+)", control, re.M).group(1)
    names = set(re.findall(r"^ ([\w.+-]+)", wanted, re.M)) - {"debhelper-compat"}
    packages = "".join(each.read_text()
                       for each in (SOURCE / "packages.txt", *SOURCE.glob("tools/packages-*.txt")))
    listed = {line.split("#")[0].strip() for line in packages.splitlines()}
    assert names <= listed, f"in no package list: {names - listed}"


def check_sample_configuration(root):
    """With every key of it in force, nothing is wrong but the data directory."""
    sample = (root.path / "usr/share/doc/stele-server/examples/stele.yaml").read_text()
    keys = re.sub(r"^#(?=[a-z])", "", sample, flags=re.M)
    keys = keys.replace("data-dir: ''", "data-dir: /dev/null")
    (root.path / "srv/all.yaml").write_text(keys)
    said = root.run("steled", "--config-file=/srv/all.yaml", code=1)
    assert "data directory /dev/null: is not a directory" in said, said
    (root.path / "srv/all.yaml").unlink()


def check_installed(root):
    assert (root.path / f"{WANTED[1:]}{UNIT}").is_symlink(), "the service is not enabled"
    facts = root.run("stat", "-c", "%a %U %G", "/var/lib/stele").strip()
    assert facts == "700 stele stele", facts
    assert "steled" in root.run("steled", "--version")
    for name in "man/man8/steled.8.gz", "man/man1/stele.1.gz", "bash-completion/completions/stele":
        assert (root.path / "usr/share" / name).stat().st_size > 1000, name
    manual = root.path / "usr/share/doc/stele-server"
    for page in ("limits.md", "fleet/fleet.md", "internals/store.md", "testing/testing.md",
                 "CHANGELOG.md", "history.md"):
        assert (manual / page).exists() or (manual / f"{page}.gz").exists(), page


def check_used(root):
    root.run("stele", "put", "greeting", "hello")
    lease = root.run("stele", "lease", "grant", "3600").split()[1]
    root.run("stele", "put", f"--lease={lease}", "leased", "yes")
    assert root.run("stele", "get", "greeting") == "greeting\nhello\n"
    check_round_trip(*root.enter, "/usr/bin/stele")
    root.run("stele-bench", "put", "--total=200")
    cases = root.run("stele-conformance", "cases", "--endpoint=127.0.0.1:2379", "--no-reference",
                     "--only=delete.txt")
    assert ": 0, " not in cases, "the cases were not found"


def check_data(root):
    """What check_used has written, found by a program that was installed later."""
    assert root.run("stele", "get", "greeting") == "greeting\nhello\n"
    assert "attached keys([leased])" in root.run(
        "stele", "lease", "timetolive", "--keys", root.run("stele", "lease", "list").split()[-1])


def set_name(root, name):
    """As an administrator would."""
    settings = root.path / "etc/default/stele"
    settings.write_text(settings.read_text() + f"ETCD_NAME={name}\n")


def check_life(root, old, new):
    before = root.files()
    step("installing the earlier version")
    root.apt("install", *old)
    check_installed(root)
    check_sample_configuration(root)
    check_unit(root)
    root.start(UNIT)
    check_used(root)

    step("upgrading")
    set_name(root, "renamed")
    root.apt("install", *new)
    root.after_upgrade(UNIT)
    assert "0.0.1" not in root.run("dpkg-query", "-W", *NAMES)
    check_data(root)
    assert "renamed" in root.run("stele", "member", "list"), "the settings were not kept"

    step("removing and coming back")
    root.stop(UNIT)
    root.apt("remove", *NAMES)
    assert not (root.path / "usr/bin/steled").exists()
    assert "renamed" in (root.path / "etc/default/stele").read_text()
    root.apt("install", *new)
    root.start(UNIT)
    root.check_watchdog(UNIT)
    check_data(root)

    step("purging")
    root.stop(UNIT)
    root.apt("purge", "--autoremove", *NAMES)
    left = [path for path in sorted(root.files() - before) if not path.startswith(NOTES)]
    assert not left, f"left behind: {left}"
    root.run("getent", "passwd", "stele", code=2)


def check_stop_erases_nothing(root):
    """systemd can give a service temporary directories that it empties when the service stops."""
    for number, parent in enumerate(("/tmp", "/var/tmp", "/dev/shm")):
        url, restored = f"file://{parent}/archive", f"/tmp/restored-{number}"
        root.start(UNIT)
        root.run("stele", "put", "kept", parent)
        root.run("stele", "backup", "enable", url, "--unencrypted", "--same-disk")
        root.run("stele", "backup", "now")
        root.stop(UNIT)
        root.run("stele", "snapshot", "restore", url, "--drill", f"--data-dir={restored}")
        root.run("systemd-run", f"--unit=restored-{number}", "--service-type=notify",
                 "steled", f"--data-dir={restored}")
        assert root.run("stele", "get", "kept") == f"kept\n{parent}\n"
        root.stop(f"restored-{number}")


def check_beside_etcd(root, new):
    """Where an etcd serves, the ports are its own."""
    step("installing beside an etcd")
    (root.path / "lib/systemd/system/etcd.service").write_text("[Service]\nExecStart=/bin/true\n")
    (root.path / f"{WANTED[1:]}etcd.service").symlink_to("/lib/systemd/system/etcd.service")
    def install():
        assert "an etcd is here" in root.apt("install", *new)
        assert not (root.path / f"{WANTED[1:]}{UNIT}").is_symlink(), "the service is enabled"
    install()
    root.apt("purge", "--autoremove", *NAMES)
    (root.path / f"{WANTED[1:]}etcd.service").unlink()
    with socket.create_server(("127.0.0.1", 2379)):  # As one in a container.
        install()


def check_agent(root, package):
    step("the agent")
    root.apt("install", package)
    assert "stele-agent version" in root.run("stele-agent", "--version")
    assert "usage" in root.run("/usr/libexec/stele/stele-fence", code=2)
    assert (root.path / f"{WANTED[1:]}stele-agent.service").is_symlink()
    root.run("systemd-analyze", "verify", "--man=no", "stele-agent.service")
    root.apt("purge", "stele-agent")


def check_library(root, packages):
    """With libstele-dev and a compiler, another project builds against the client library."""
    step("the client library")
    root.apt("install", *packages)
    assert not (root.path / "usr/include/rocksdb").exists()
    shutil.copytree(SOURCE / "tests/package/consumer", root.path / "srv/consumer")
    root.run("cmake", "-S", "/srv/consumer", "-B", "/srv/consumer/build")
    root.run("cmake", "--build", "/srv/consumer/build", "--target", "consumer")
    root.start(UNIT)
    assert root.run("/srv/consumer/build/consumer", "127.0.0.1:2379") == "watch hello\nget hello\n"
    root.stop(UNIT)


def run_inside(arguments):
    packages = [next(arguments.packages.glob(f"{name}_*.deb")) for name in NAMES]
    kind = BootedRoot if arguments.boot else DebianRoot
    root = kind(arguments.inside, arguments.packages / "base.tar")
    step("downloading what the packages need")
    old, new = bring(packages, root)
    agent = next(arguments.packages.glob("stele-agent_*.deb"))
    shutil.copy(agent, root.path / "srv/packages")
    library = next(arguments.packages.glob("libstele-dev_*.deb"))
    shutil.copy(library, root.path / "srv/packages")
    for_library = [*new, f"/srv/packages/{library.name}", "g++", "cmake", "make"]
    root.download([*for_library, f"/srv/packages/{agent.name}"])
    root.boot()
    check_life(root, old, new)
    if arguments.boot:
        step("a backup in a temporary directory")
        root.apt("install", *new)
        check_stop_erases_nothing(root)
        root.apt("purge", "--autoremove", *NAMES)
        step("a secure cluster under the unit's restrictions")
        root.apt("install", *new)
        check_secure_cluster(root)
        root.apt("purge", "--autoremove", *NAMES)
    check_beside_etcd(root, new)
    check_agent(root, f"/srv/packages/{agent.name}")
    check_library(root, for_library)


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--build", type=pathlib.Path, required=True)
    parser.add_argument("--packages", type=pathlib.Path, required=True)
    parser.add_argument("--boot", action="store_true")
    parser.add_argument("--inside", metavar="DIR", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.inside:
        return run_inside(arguments)
    if os.geteuid() != 0:
        print("needs root")
        return 77
    check_build_depends()
    step("making the packages")
    subprocess.run([SOURCE / "cmake/pack", arguments.build, arguments.packages], check=True)
    step("making a clean Debian")
    make_base(arguments.packages / "base.tar")
    # All mounts and processes end with the namespaces.
    with tempfile.TemporaryDirectory(prefix="stele-package-") as directory:
        return subprocess.run(
            ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
             sys.executable, "-B", __file__, *sys.argv[1:], f"--inside={directory}"],
            check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
