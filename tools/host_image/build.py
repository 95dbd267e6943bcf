"""Builds the reference host image: a signed RAUC bundle, and a disk for each host. Needs root."""

import argparse
import fcntl
import os
import pathlib
import re
import shutil
import struct
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
SOURCE = HERE.parents[1]
WORK = SOURCE / "build/host-image"
BASE = WORK / "base"
MIB = 1 << 20
SECTOR = 512
BOOT_BYTES = 16 * MIB
SLOT_BYTES = 2048 * MIB
# Also in grub.cfg, root/etc/fstab and root/etc/rauc/system.conf.
DISK_ID = 0x57E1E000

PROGRAMS = {"steled": "usr/bin", "stele": "usr/bin", "stele-agent": "usr/bin",
            "stele-fence": "usr/libexec/stele"}
UNITS = {"stele.service": "stele-server.stele.service",
         "stele-agent.service": "stele-agent.service"}
ENABLED = [*UNITS, "stele-settings.service", "stele-boot-guard.service",
           "stele-mark-good.service", "systemd-networkd.service"]
# These start or change containers behind the agent's back, or have no use on a read-only system.
# The agent starts an HAProxy of its own.
DISABLED = ["podman-auto-update.service", "podman-auto-update.timer", "podman-restart.service",
            "dpkg-db-backup.timer", "e2scrub_all.timer", "e2scrub_reap.service", "haproxy.service"]
GRUB_MODULES = ["biosdisk", "part_msdos", "ext2", "normal", "linux", "loadenv", "test", "echo",
                "serial", "terminal", "sleep", "reboot", "boot"]

MANIFEST = """[update]
compatible=stele-host-amd64
version={version}

# A plain bundle is verified as a whole before the slot is touched.
[bundle]
format=plain

[image.rootfs]
filename=root.img
"""


def say(text: str) -> None:
    print(f"==> {text}", flush=True)


def run(*words: str | pathlib.Path) -> bytes:
    # grub-mkimage cannot write to a pipe.
    with tempfile.TemporaryFile() as output:
        done = subprocess.run(words, stdout=output, stderr=subprocess.PIPE, check=False)
        if done.returncode != 0:
            sys.exit(f"{' '.join(map(str, words))} failed:\n{done.stderr.decode(errors='replace')}")
        output.seek(0)
        return output.read()


def copy_tree(source: pathlib.Path, target: pathlib.Path) -> None:
    """The copies belong to root, and replace symbolic links instead of following them."""
    run("cp", "--recursive", "--remove-destination", "--no-target-directory", source, target)


def make_keys(directory: pathlib.Path) -> None:
    if (directory / "cert.pem").exists():
        return
    say(f"Generating a signing key in {directory}. Keep it: hosts accept no other")
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
        "-subj", "/CN=Stele host image", "-days", "7300", "-keyout", directory / "key.pem",
        "-out", directory / "cert.pem")


def make_root(root: pathlib.Path, options: argparse.Namespace) -> None:
    run("cp", "--archive", "--reflink=auto", BASE, root)
    copy_tree(HERE / "root", root)
    for program, directory in PROGRAMS.items():
        run("strip", "-o", root / directory / program, options.programs / program)
    for unit, name in UNITS.items():
        shutil.copyfile(SOURCE / "debian" / name, root / "usr/lib/systemd/system" / unit)
    shutil.copyfile(options.keys / "cert.pem", root / "etc/rauc/keyring.pem")
    (root / "etc/stele-host-version").write_text(
        f"STELE_UPDATE_RUNNING_VERSION={options.version}\n")
    for name in ["stele", "stele-agent"]:
        (root / "etc/default" / name).symlink_to(f"/var/settings/{name}")
    # Nothing of the machine that builds the image stays in it.
    (root / "etc/hostname").write_text("stele-host\n")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n::1 localhost\n")
    (root / "etc/machine-id").write_text("")
    (root / "etc/apt/sources.list").unlink(missing_ok=True)
    (root / "bootloader").mkdir()
    run("chroot", root, "systemd-sysusers")
    run("chroot", root, "systemctl", "--root=/", "enable", *ENABLED)
    run("chroot", root, "systemctl", "--root=/", "disable", *DISABLED)
    if options.overlay:
        copy_tree(options.overlay, root)


def make_file_system(content: pathlib.Path, image: pathlib.Path, size: int, *flags: str) -> None:
    with open(image, "wb") as file:
        file.truncate(size)
    run("mkfs.ext4", "-q", "-b", "4096", *flags, "-d", content, image)


def make_slot(root: pathlib.Path, image: pathlib.Path) -> None:
    size = (int(run("du", "-sm", root).split()[0]) * 11 // 10 + 32) * MIB
    if size > SLOT_BYTES:
        sys.exit(f"the system needs {size // MIB} MiB, and a slot has {SLOT_BYTES // MIB} MiB")
    make_file_system(root, image, size, "-O", "^has_journal")


def make_bundle(content: pathlib.Path, options: argparse.Namespace) -> pathlib.Path:
    bundle: pathlib.Path = options.output / f"stele-host-{options.version}.raucb"
    bundle.unlink(missing_ok=True)
    (content / "manifest.raucm").write_text(MANIFEST.format(version=options.version))
    run(SOURCE / "build/rauc/bin/rauc", "bundle", f"--cert={options.keys}/cert.pem",
        f"--key={options.keys}/key.pem", "--mksquashfs-args=-comp zstd -Xcompression-level 3",
        content, bundle)
    return bundle


def make_boot_partition(scratch: pathlib.Path) -> pathlib.Path:
    grub = scratch / "boot/grub"
    grub.mkdir(parents=True)
    shutil.copyfile(HERE / "grub.cfg", grub / "grub.cfg")
    run(SOURCE / "build/rauc/bin/grub-editenv", grub / "grubenv", "set", "ORDER=A B", "A_OK=1",
        "A_TRY=0", "B_OK=0", "B_TRY=0")
    make_file_system(grub.parent, scratch / "boot.img", BOOT_BYTES)
    return scratch / "boot.img"


def make_data_partition(scratch: pathlib.Path, settings: pathlib.Path, size: int) -> pathlib.Path:
    data = scratch / "data"
    for name in ["lib", "log/journal"]:
        (data / name).mkdir(parents=True)
    copy_tree(settings, data / "settings")
    make_file_system(data, scratch / "data.img", size)
    return scratch / "data.img"


def make_disk(disk: pathlib.Path, partitions: list[tuple[pathlib.Path | None, int]]) -> None:
    """An MBR disk, with GRUB between the partition table and the first partition."""
    first_stage = (BASE / "usr/lib/grub/i386-pc/boot.img").read_bytes()[:440]
    core = run("chroot", BASE, "grub-mkimage", "-O", "i386-pc", "-p", "(hd0,1)/grub", *GRUB_MODULES)
    table = b""
    offset = MIB
    disk.unlink(missing_ok=True)
    # The settings may hold secrets.
    disk.touch(mode=0o600)
    for image, size in partitions:
        active, by_lba, linux = 0 if table else 0x80, b"\xfe\xff\xff", 0x83
        table += struct.pack("<B3sB3sII", active, by_lba, linux, by_lba, offset // SECTOR,
                             size // SECTOR)
        if image:
            run("dd", f"if={image}", f"of={disk}", "bs=1M", f"seek={offset // MIB}",
                "conv=notrunc,sparse")
        offset += size
    with open(disk, "r+b") as file:
        file.write(first_stage + struct.pack("<IH", DISK_ID, 0) + table + b"\x55\xaa" + core)
        file.truncate(offset)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev host-image", description=__doc__)
    path = pathlib.Path
    parser.add_argument("--version", default="1", help="version of the system (default 1)")
    parser.add_argument("--settings", type=path, nargs="*", default=[HERE / "settings"],
                        metavar="DIR", help="a directory for each disk, which becomes its "
                        "/var/settings (default: one host that runs alone; none: only the bundle)")
    parser.add_argument("--data-size", type=int, default=8, metavar="GIB",
                        help="size of the data partition (default 8)")
    parser.add_argument("--overlay", type=path, metavar="DIR", help="files to add to the system")
    parser.add_argument("--keys", type=path, default=WORK / "keys", metavar="DIR",
                        help="has cert.pem and key.pem, or gets new ones")
    parser.add_argument("--output", type=path, default=WORK / "out", metavar="DIR")
    parser.add_argument("--programs", type=path, default=SOURCE / "build/release/bin",
                        metavar="DIR", help="where steled, stele and stele-agent are")
    options = parser.parse_args()
    if not re.fullmatch(r"[A-Za-z0-9.+~_-]{1,64}", options.version):
        parser.error("--version must be 1 to 64 letters, digits and .-+~_")
    if not 1 <= options.data_size <= 2000:
        parser.error("--data-size must be from 1 to 2000")
    for settings in options.settings:
        if not (settings / "stele-agent").is_file():
            parser.error(f"{settings}/stele-agent is missing; see docs/fleet/host_updates.md")
    if os.geteuid() != 0 or os.uname().machine != "x86_64":
        parser.error("this needs root on an x86-64 machine")
    return options


def build(options: argparse.Namespace, scratch: pathlib.Path) -> None:
    if subprocess.run([HERE / "make_base", BASE, *(options.programs / name for name in PROGRAMS)],
                      check=False).returncode != 0:
        sys.exit("Debian could not be installed; the messages above say why")
    make_keys(options.keys)
    options.output.mkdir(parents=True, exist_ok=True)
    say(f"Assembling version {options.version}")
    slot = scratch / "bundle/root.img"
    slot.parent.mkdir()
    make_root(scratch / "root", options)
    make_slot(scratch / "root", slot)
    say("Compressing and signing")
    say(f"Wrote {make_bundle(slot.parent, options)}")
    for settings in options.settings:
        name = "stele-host" if settings == HERE / "settings" else settings.resolve().name
        disk = options.output / f"{name}.img"
        data_bytes = options.data_size << 30
        with tempfile.TemporaryDirectory(dir=scratch) as directory:
            boot = make_boot_partition(pathlib.Path(directory))
            data = make_data_partition(pathlib.Path(directory), settings, data_bytes)
            make_disk(disk, [(boot, BOOT_BYTES), (slot, SLOT_BYTES), (None, SLOT_BYTES),
                             (data, data_bytes)])
        say(f"Wrote {disk}")


def main() -> None:
    options = parse_options()
    os.umask(0o022)
    os.environ["PATH"] = f"{SOURCE}/build/reference/bin:{os.environ['PATH']}:/usr/sbin:/sbin"
    WORK.mkdir(parents=True, exist_ok=True)
    with open(WORK / "lock", "wb") as lock, tempfile.TemporaryDirectory(dir=WORK) as scratch:
        fcntl.flock(lock, fcntl.LOCK_EX)
        build(options, pathlib.Path(scratch))


if __name__ == "__main__":
    main()
