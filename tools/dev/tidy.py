"""Runs clang-tidy on each source file, unless it has found the same input clean before.

usage: tidy.py COMPILE_COMMANDS DIRECTORY JOBS [FILE...]

The input is the content of the file and of all that it includes, its flags, the configuration and
clang-tidy's version. Results are kept in $XDG_CACHE_HOME/stele/tidy, for all checkouts.
"""

import concurrent.futures
import contextlib
import functools
import hashlib
import itertools
import json
import os
import pathlib
import re
import shlex
import subprocess
import sys
import time
from typing import NamedTuple

PLUGIN = "build/lint/own_code.so"
LIBRARY_HEADERS = "cmake/lint/library_headers.h"
CONFIGURATION = [".clang-tidy", "cmake/lint/own_code.cc", __file__]
# clang cannot read g++'s precompiled headers and does not know all of its warnings. Its own
# precompiled header needs the same optimisation level and threading everywhere.
NOT_FOR_CLANG = re.compile(
    r"^\S*ccache |-include \S*cmake_pch\.hxx|-Winvalid-pch| -O\d| -o \S+ -c \S+$"
    r"|-Wno-subobject-linkage|-munroll-only-small-loops|-mvzeroupper")
LIBGCC = pathlib.Path(subprocess.getoutput("${CXX:-c++} -print-libgcc-file-name"))
COMMON_FLAGS = ["-std=c++23", "-pthread", "-fstack-protector-strong", "-D_GLIBCXX_ASSERTIONS",
                "-Wno-cpp", f"--gcc-install-dir={LIBGCC.parent}"]
NOISE = re.compile(r"^(.*warnings? generated|Suppressed|Use -).*\n", re.M)
UNUSED_DAYS_MAX = 30
SEPARATE_RUNS_MAX = 100
BATCH_FILES_MAX = 16
# Another file of a batch could make such a declaration look used.
NEEDS_OWN_RUN = re.compile(r"^\s*(using [\w:]+;|namespace \w+ =)", re.M)


class Unit(NamedTuple):
    """What the build compiles at once."""
    file: str
    flags: list[str]


def sources_of(unit: str) -> list[str]:
    """The sources that a unity file includes, or else the file itself."""
    if pathlib.Path(unit).parent.name != "Unity":
        return [unit]
    return re.findall(r'^#include "(.*\.cc)"', pathlib.Path(unit).read_text(), re.M)


def read_units(compile_commands: str, files: list[str]) -> dict[str, Unit]:
    """By source file. A file of two targets is checked once."""
    wanted = {os.path.relpath(name) for name in files}
    units: dict[str, Unit] = {}
    for unit in json.loads(pathlib.Path(compile_commands).read_bytes()):
        words = shlex.split(NOT_FOR_CLANG.sub("", unit["command"]))[1:] + COMMON_FLAGS
        for name in map(os.path.relpath, sources_of(unit["file"])):
            if re.match(r"(src|examples|tests|bench|tools)/", name) and name in (wanted or [name]):
                units.setdefault(name, Unit(unit["file"], words))
    return units


def batches_of(names: list[str], units: dict[str, Unit]) -> list[list[str]]:
    """Parsing headers takes most of the time, so a long run joins the files of one unit."""
    groups: dict[str, list[str]] = {}
    for name in names:
        alone = len(names) <= SEPARATE_RUNS_MAX or NEEDS_OWN_RUN.search(
            pathlib.Path(name).read_text())
        groups.setdefault(name if alone else units[name].file, []).append(name)
    return [group[start:start + BATCH_FILES_MAX] for group in groups.values()
            for start in range(0, len(group), BATCH_FILES_MAX)]


def portable(text: str) -> str:
    return text.replace(os.getcwd(), ".")


def digest(texts: list[str]) -> str:
    return hashlib.sha256(portable("\n".join(texts)).encode()).hexdigest()


@functools.cache
def file_digest(path: str) -> str:
    try:
        return hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()
    except FileNotFoundError:
        return ""


def content_digest(paths: list[str]) -> str:
    return digest([file_digest(path) for path in paths])


def dependencies(make_rule: str) -> list[str]:
    return [portable(word) for word in shlex.split(make_rule.replace("\\\n", " "))[1:]]


class CleanResults:
    """KEY/DIGEST lists the files of a clean run. DIGEST is of their content at that time."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.directory = directory
        self.began = time.time()

    def has(self, key: str) -> bool:
        for entry in (self.directory / key).glob("*"):
            if content_digest(entry.read_text().splitlines()) == entry.name:
                entry.touch()
                return True
        return False

    def add(self, key: str, paths: list[str]) -> None:
        # A file that was edited during the run may not be the one that was checked.
        if all(os.stat(path).st_ctime < self.began for path in paths):
            (self.directory / key).mkdir(parents=True, exist_ok=True)
            (self.directory / key / content_digest(paths)).write_text("\n".join(paths))

    def drop_unused(self) -> None:
        for entry in list(self.directory.glob("*/*")):
            with contextlib.suppress(OSError):
                if entry.stat().st_mtime < self.began - UNUSED_DAYS_MAX * 86400:
                    entry.unlink()
                    entry.parent.rmdir()


class LibraryHeaders:
    """The precompiled header. Parsing these takes longer than checking a typical file."""

    def __init__(self, directory: pathlib.Path) -> None:
        self.command = ["clang++-22", "-x", "c++-header", *COMMON_FLAGS, "-isystem",
                        str(directory.parent / "gen"), LIBRARY_HEADERS]
        self.digest = content_digest(
            dependencies(subprocess.check_output([*self.command, "-M"], text=True)))
        self.path = directory / "library_headers.pch"

    def build(self) -> None:
        subprocess.run([*self.command, "-fpch-instantiate-templates", "-o", self.path], check=True)


def tidy(name: str, flags: list[str], depfile: pathlib.Path) -> str:
    """Returns the findings."""
    done = subprocess.run(
        ["clang-tidy-22", "--quiet", f"--load={PLUGIN}", "--warnings-as-errors=*", name, "--",
         *flags, f"-Wp,-MD,{depfile}"],
        stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    return f"{NOISE.sub('', done.stdout)}FAILED: {name}" if done.returncode else ""


def main(compile_commands: str, directory: str, jobs: str, *files: str) -> int:
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache")
    clean = CleanResults(cache / "stele/tidy")
    work = pathlib.Path(directory).resolve()
    headers = LibraryHeaders(work)
    version = re.findall(r"version \S+", subprocess.getoutput("clang-tidy-22 --version"))
    setup = [*version, content_digest(CONFIGURATION), headers.digest]
    units = read_units(compile_commands, list(files))
    keys = {name: digest([*setup, name, file_digest(name), *units[name].flags]) for name in units}
    due = [name for name in units if not clean.has(keys[name])]
    print(f"{len(units) - len(due)} of {len(units)} files are unchanged since a clean run")
    precompiles = len(due) > 5
    if precompiles:
        headers.build()

    def run(batch: list[str], *options: str) -> str:
        source, stem = batch[0], work / batch[0].replace("/", ".")
        if len(batch) > 1:
            # The text is copied, because some checks skip included files.
            source = str(stem)
            stem.write_text("".join(pathlib.Path(name).read_text() for name in batch))
        depfile = pathlib.Path(f"{stem}.d")
        if findings := tidy(source, [*units[batch[0]].flags, *options], depfile):
            return findings
        paths = batch + [path for path in dependencies(depfile.read_text())
                         if path != portable(source) and not path.endswith(".pch")]
        for name in batch:
            clean.add(keys[name], paths)
        return ""

    def check(batch: list[str]) -> list[str]:
        if precompiles and not run(batch, "-include-pch", str(headers.path)):
            return [""] * len(batch)
        # A file may clash with a library that it does not include, or with the rest of its batch,
        # so findings are confirmed.
        return [run(batch)] if len(batch) == 1 else [check([name])[0] for name in batch]

    batches = batches_of(due, units)
    failures = 0
    with concurrent.futures.ThreadPoolExecutor(int(jobs)) as pool:
        results = zip(itertools.chain(*batches),
                      itertools.chain.from_iterable(pool.map(check, batches)))
        for number, (name, findings) in enumerate(results, 1):
            print(findings or f"[{number}/{len(due)}] {name}", flush=True)
            failures += bool(findings)
    clean.drop_unused()
    return min(failures, 1)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
