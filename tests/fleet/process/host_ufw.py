"""Debian's ufw on a host of the lab, with all its files in that host's directory."""

import pathlib
import re
import shutil

import fleet_lab

PACKAGE = fleet_lab.ENGINE_ROOT.parents[1] / "ufw/root"
MANUAL = pathlib.Path(__file__).resolve().parents[3] / "docs/fleet/network_tests.md"


def shell(host, script):
    return fleet_lab.run([*host.namespaces.enter, "sh", "-ec", script], host.environment)


def install(host):
    root = host.directory / "ufw"
    shutil.copytree(PACKAGE, root, symlinks=True)
    for path in [*root.glob("usr/share/ufw/iptables/*"), root / "usr/share/ufw/ufw.conf"]:
        shutil.copy(path, root / "etc/ufw")
    modules = root / "usr/lib/python3/dist-packages"
    for path in [modules / "ufw/common.py", root / "etc/default/ufw", *root.glob("lib/ufw/*")]:
        path.write_text(re.sub(r"/etc\b|/lib/ufw|/usr/share/ufw", rf"{root}\g<0>",
                               path.read_text()))
    host.environment["PATH"] += f":{root}/usr/sbin"
    host.environment["PYTHONPATH"] = str(modules)


def enable(host):
    """With the package's defaults."""
    install(host)
    shell(host, "ufw --force enable")


def boot_with_manual_rules(host):
    if host.boots > 1:
        shell(host, f"{host.directory}/ufw/lib/ufw/ufw-init start")
    else:
        enable(host)
        for rule in re.findall(r"^    (ufw .*)", MANUAL.read_text(), re.M):
            shell(host, rule.replace("192.0.2.0/24", f"{fleet_lab.NETWORK}.0/24"))
    assert "-P INPUT DROP" in shell(host, "iptables -w -S")
