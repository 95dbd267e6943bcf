"""The life of a production cluster under the packaged unit, whose sandbox no other test has.

Three copies of the unit share one BootedRoot, each with its own ports and directory.
"""

from waiting import eventually

MEMBERS = {"m1": "127.0.0.1:2379", "m2": "127.0.0.1:12379", "m3": "127.0.0.1:22379"}
STATE = "/var/lib/stele"
ARCHIVE = f"file://{STATE}/archive --key-file {STATE}/backup.key"
PATIENCE_S = 60


def shell(root, command):
    return root.run("sh", "-ec", command)


def as_root(root, command):
    return shell(root, f". {STATE}/m1/pki/root/env; {command}")


def await_outcome(root, has_happened, what):
    try:
        eventually(has_happened, f"never {what}", PATIENCE_S, 0.5)
    except AssertionError as error:
        log = root.run("journalctl", "--no-pager", "-ocat", "-u", "m?.service")
        lines = [line for line in log.splitlines() if "rejected connection" not in line]
        raise AssertionError("\n".join([str(error), *lines[-60:]])) from None


def await_healthy(root):
    await_outcome(root, lambda: as_root(root, "stele status || true").startswith(
        "healthy, can lose 1 member"), "healthy")


def write_units(root):
    unit = (root.path / "lib/systemd/system/stele.service").read_text()
    for name, address in MEMBERS.items():
        (root.path / f"etc/systemd/system/{name}.service").write_text(
            unit.replace("/etc/default/stele", f"/etc/default/{name}"))
        (root.path / f"etc/default/{name}").write_text(
            f"ETCD_NAME={name}\nETCD_DATA_DIR={STATE}/{name}\nSTELE_ADVERTISE={address}\n"
            f"STELE_INIT=true\nSTELE_JOIN={','.join(MEMBERS.values())}\n"
            f"STELE_JOIN_TOKEN_FILE={STATE}/{name}-token\nSTELE_CERT_LIFETIME=40s\n")
    root.run("systemctl", "daemon-reload")


def form_cluster(root):
    shell(root, "systemctl start --no-block m2 m3; systemctl start m1")
    for name in "m2", "m3":
        as_root(root, "stele member invite --out /tmp/token; "
                      f"install -m 600 -o stele /tmp/token {STATE}/{name}-token")
    await_healthy(root)


def certificates(root):
    return {(root.path / STATE[1:] / name / "pki" / file).read_text()
            for name in MEMBERS for file in ("peer.crt", "root/client.crt")}


def check_secure_cluster(root):
    root.stop("stele.service")
    write_units(root)
    form_cluster(root)
    first = certificates(root)
    shell(root, "systemctl restart m1")
    await_outcome(root, lambda: not first & certificates(root), "renewed")
    await_healthy(root)
    as_root(root, "stele cert rotate-ca")
    await_healthy(root)

    shell(root, f"echo {'k' * 32} | install -m 600 -o stele /dev/stdin {STATE}/backup.key")
    as_root(root, f"stele backup enable {ARCHIVE} --same-disk; stele put greeting hello; "
                  "stele defrag; stele backup now")
    shell(root, f"systemctl stop m1 m2 m3; rm -r {STATE}/m?*; runuser -u stele -- "
                f"stele snapshot restore {ARCHIVE} --to latest --data-dir {STATE}/m1")
    form_cluster(root)
    assert as_root(root, "stele get greeting") == "greeting\nhello\n"
    assert "the archive holds the CAs" in as_root(root, "stele backup now")
    shell(root, "systemctl stop m1 m2 m3; rm /etc/systemd/system/m?.service /etc/default/m?")
