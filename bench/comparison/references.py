"""Finds the programs that steled is compared with."""

import pathlib
import shutil

UNPACKED = pathlib.Path(__file__).resolve().parents[2] / "build" / "reference" / "bin"


def reference_program(name: str) -> pathlib.Path:
    """The program that ./dev unpacked or, without that, the one in PATH."""
    unpacked = UNPACKED / name
    return unpacked if unpacked.exists() else pathlib.Path(shutil.which(name) or unpacked)
