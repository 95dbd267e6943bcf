#!/usr/bin/env python3
"""`./dev up --once` and the setup of `./dev test` in a fresh Debian 12 with systemd running.

Nothing in that root blocks service starts. The test fails if either command enables or starts a
service, or leaves a port open. All packages are downloaded first, and the root then runs with a
loopback interface only. It shares this machine's ccache directory and builds only the programs.

Needs root, systemd-container, micromamba and about 5 GB of memory. Not part of `./dev test`.
"""

import argparse
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/process/harness/python"))

from debian_root import BootedRoot, make_base  # noqa: E402

# Kept between runs: the base system and the downloaded packages.
BASE = SOURCE / "build/packages/base.tar"
TOOLCHAIN = SOURCE / "build/toolchain"
TREE = "/srv/stele"
CCACHE = "/srv/ccache"
BUILD_TIMEOUT_S = 3600
CMAKE_WRAPPER = f"""#!/bin/sh
[ "$1" = --build ] || exec {TOOLCHAIN}/bin/cmake "$@"
if [ -d /srv/host_include ]; then
  diff -rq --no-dereference /srv/host_include /usr/include | grep '^Files ' |
    cut -d ' ' -f 2,4 | xargs -r -n 2 cp -p
fi
exec {TOOLCHAIN}/bin/cmake "$@" --target steled stele
"""


def step(text):
    print(f"--- {text}", flush=True)


def bind(source, root, target):
    mount_point = root.path / target.lstrip("/")
    mount_point.mkdir(parents=True)
    subprocess.run(["mount", "--bind", source, mount_point], check=True)


def copy_source(root):
    names = subprocess.check_output(
        ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"], cwd=SOURCE)
    for name in map(os.fsdecode, names.split(b"\0")):
        if (SOURCE / name).is_file():
            copy = root.path / TREE.lstrip("/") / name
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(SOURCE / name, copy)


def make_local_mirror(root):
    """Replaces apt's sources with a directory that has all listed packages and their dependencies.

    It includes the dependencies of the reference packages, so installing one would succeed and
    start its service, as on a real machine.
    """
    lists = "".join(each.read_text()
                    for each in (SOURCE / "packages.txt", *SOURCE.glob("tools/packages-*.txt")))
    packages = [word for line in lists.splitlines() for word in line.split("#")[0].split()]
    root.download(["--reinstall", *packages])
    mirror = root.path / "srv/mirror"
    mirror.mkdir()
    bind(BASE.parent / "archives", root, "/srv/mirror/pool")
    subprocess.run(["umount", root.path / "var/cache/apt/archives"], check=True)
    with open(mirror / "Packages", "wb") as index:
        subprocess.run(["dpkg-scanpackages", "--hash=sha256", "pool"], cwd=mirror, stdout=index,
                       check=True)
    for file in (root.path / "etc/apt/sources.list.d").glob("*"):
        file.unlink()
    (root.path / "etc/apt/sources.list").write_text("deb [trusted=yes] file:/srv/mirror ./\n")


def shorten_builds(root, host_headers):
    cache = subprocess.check_output(["ccache", "--get-config", "cache_dir"], text=True).strip()
    os.makedirs(cache, exist_ok=True)
    bind(cache, root, CCACHE)
    if host_headers:
        shutil.copytree("/usr/include", root.path / "srv/host_include", symlinks=True)
    wrapper = root.path / "usr/local/bin/cmake"
    wrapper.write_text(CMAKE_WRAPPER)
    wrapper.chmod(0o755)


def services(root):
    """The enabled and the running units, and the open ports."""
    def units(*words):
        lines = root.run("systemctl", *words, "--type=service,socket,timer,path", "--plain",
                         "--no-legend").splitlines()
        return [line.split()[0] for line in lines]

    tables = root.run("sh", "-c", "cat /proc/net/tcp* /proc/net/udp*").splitlines()
    # State 0A is a listening TCP socket, 07 a bound UDP socket.
    ports = [int(row[1].split(":")[1], 16) for row in map(str.split, tables)
             if row[3] in ("0A", "07")]
    return {*(f"enabled {unit}" for unit in units("list-unit-files", "--state=enabled,generated")),
            *(f"running {unit}" for unit in units("list-units", "--state=running")),
            *(f"port {port}" for port in ports)}


def check_no_new_service(root, before):
    root.run("systemctl", "daemon-reload")
    new = services(root) - before
    assert not new, f"new: {sorted(new)}"
    installed = len(root.run("dpkg-query", "-W").splitlines())
    print(f"{installed} packages installed; no new enabled or running service, no new port")


def in_tree(root, command):
    # ccache hashes the locale variables, so they must be the same as outside.
    locale = [f"{name}={value}" for name, value in os.environ.items()
              if name == "LANG" or name.startswith("LC_")]
    return root.run("env", "--unset=LC_ALL", *locale, "HOME=/root", f"CCACHE_DIR={CCACHE}",
                    "sh", "-c",
                    f"cd {TREE} && PATH=/usr/local/bin:{TOOLCHAIN}/bin:$PATH && {command}",
                    timeout=BUILD_TIMEOUT_S)


def run_inside(arguments):
    root = BootedRoot(arguments.inside, BASE)
    step("downloading the packages")
    make_local_mirror(root)
    copy_source(root)
    bind(TOOLCHAIN, root, str(TOOLCHAIN))
    shorten_builds(root, arguments.host_headers)
    assert not (root.path / "usr/sbin/policy-rc.d").exists()
    root.boot()
    before = services(root)

    step("./dev up --once")
    output = in_tree(root, "./dev up --once")
    print("\n".join(line for line in output.splitlines() if not line.startswith("[")))
    assert "hello from ./dev" in output
    check_no_new_service(root, before)

    step("./dev test")
    tests = "^stele_(reference_programs|dev|etcdctl_output|monitoring)_test$"
    output = in_tree(root, f"./dev test -R '{tests}'")
    print(output)
    assert output.endswith("\n4 passed, 0 failed\n")
    check_no_new_service(root, before)

    if arguments.then:
        step(arguments.then)
        print(in_tree(root, arguments.then))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--host-headers", action="store_true",
                        help="replace the headers that the root installs with this machine's "
                             "versions; without it, ccache misses if this machine lacks an update")
    parser.add_argument("--then", metavar="COMMAND",
                        help="a shell command to run in the root's source tree at the end")
    parser.add_argument("--inside", metavar="DIR", help=argparse.SUPPRESS)
    arguments = parser.parse_args()
    if arguments.inside:
        return run_inside(arguments)
    if os.geteuid() != 0 or not all(map(shutil.which, ["systemd-nspawn", "mmdebstrap", "ccache"])):
        return "Run this as root, after `apt-get install systemd-container mmdebstrap ccache`."
    subprocess.run([SOURCE / "tools/dev/install_toolchain", TOOLCHAIN], check=True)
    step("making a clean Debian")
    BASE.parent.mkdir(parents=True, exist_ok=True)
    make_base(BASE)
    # All mounts and processes end with the namespaces.
    with tempfile.TemporaryDirectory(prefix="stele-first-command-") as directory:
        return subprocess.run(
            ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
             sys.executable, "-B", __file__, *sys.argv[1:], f"--inside={directory}"],
            check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
