"""Finds the programs that steled is compared with."""

import pathlib
import shutil
import subprocess

UNPACKED = pathlib.Path(__file__).resolve().parents[2] / "build" / "reference" / "bin"
# Their compaction blocks requests (etcd issue 19406).
UNFAIR_RELEASES = ("3.5.16", "3.5.17", "3.5.18")


def reference_program(name: str) -> pathlib.Path:
    """The program that ./dev unpacked or, without that, the one in PATH."""
    unpacked = UNPACKED / name
    return unpacked if unpacked.exists() else pathlib.Path(shutil.which(name) or unpacked)


def version_of(program: pathlib.Path) -> str:
    output = subprocess.check_output([program, "--version"], text=True, timeout=60)
    return output.partition("\n")[0].replace(" Version:", "")


def refuse_unfair(server: pathlib.Path) -> None:
    version = version_of(server)
    if version.removeprefix("etcd ") in UNFAIR_RELEASES:
        raise SystemExit(f"{server} is {version}, whose compaction blocks requests; "
                         "pass etcd 3.5.19 or later with --reference")
