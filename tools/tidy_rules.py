"""Writes a ninja file that runs clang-tidy once for each source file, so that a repeat checks only
what changed, and a compilation database that clang can read.

usage: tidy_rules.py COMPILE_COMMANDS DIRECTORY [FILE...]
"""

import json
import os
import pathlib
import re
import sys

# clang cannot read g++'s precompiled headers and does not know all of its warnings.
NOT_FOR_CLANG = re.compile(
    r"^\S*ccache |-include \S*cmake_pch\.hxx|-Winvalid-pch"
    r"|-Wno-(restrict|stringop-overflow|subobject-linkage)")


def tidy_rule(directory: str) -> list[str]:
    return [f"builddir = {directory}",
            "rule tidy",
            "  command = $compile -MM -MF $out.d -MT $out && clang-tidy --quiet "
            f"--load=build/lint/own_code.so --checks=stele-own-code-only -p {directory} "
            "--warnings-as-errors='*' $in 2> $out.log || (grep -Ev "
            "'warnings? generated|^Suppressed|^Use -' $out.log >&2; exit 1) && touch $out",
            "  depfile = $out.d",
            "  description = $name"]


def build_statement(directory: str, name: str, command: str) -> list[str]:
    preprocess = re.sub(r" -o \S+ -c \S+$", " " + name, command).replace("$", "$$")
    return [f"build {directory}/{name.replace('/', '.')}.clean: tidy {name} | .clang-tidy",
            f"  name = {name}",
            f"  compile = {preprocess}"]


def split_unity(entry: dict[str, str]) -> list[dict[str, str]]:
    """Returns one entry for each source that a unity file includes, or else the entry itself."""
    unity = entry["file"]
    if pathlib.Path(unity).parent.name != "Unity":
        return [entry]
    sources = re.findall(r'^#include "(.*\.cc)"', pathlib.Path(unity).read_text(), re.M)
    return [{**entry, "file": source, "command": entry["command"].replace(unity, source)}
            for source in sources]


def main(compile_commands: str, directory: str, *files: str) -> None:
    entries = [entry for unit in json.loads(pathlib.Path(compile_commands).read_bytes())
               for entry in split_unity(unit)]
    wanted = {os.path.relpath(name) for name in files}
    commands: dict[str, str] = {}  # a file of two targets is checked once
    for entry in entries:
        entry["command"] = NOT_FOR_CLANG.sub("", entry["command"])
        name = os.path.relpath(entry["file"])
        if re.match(r"(src|examples|tests|bench|tools)/", name) and name in (wanted or [name]):
            commands.setdefault(name, entry["command"])
    lines = tidy_rule(directory)
    for name, command in commands.items():
        lines += build_statement(directory, name, command)
    pathlib.Path(directory, "compile_commands.json").write_text(json.dumps(entries))
    pathlib.Path(directory, "build.ninja").write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
