"""What ./dev decides, seen in a copy of it whose apt, sudo, CMake and programs only log calls."""

import os
import pathlib
import pty
import shutil
import socket
import subprocess
import sys
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(SOURCE / "tests/process/harness/python"))

from etcdctl_cluster import free_ports  # noqa: E402

NOBODY = 65534
WITH_SERVICES = {"etcd-server", "prometheus", "patroni", "e2fsprogs", "man-db", "debhelper"}
# What each fake does after it has logged its arguments.
FAKES = {
    "apt-get": 'case " $* " in *" --simulate "*) echo "$PLAN";; *" download "*) touch x.deb;;\n'
               # On Debian 13, unpack_references needs a mirror for Debian 12's etcd.
               '*" indextargets "*) case $PWD in */reference.new/*) echo trixie file:/m;; esac;;\n'
               'esac',
    "dpkg-query": '[ "$1 $2" != "-L sshd" ] || echo /lib/systemd/system/ssh.service',
    "dpkg-deb": "",
    "sudo": 'case $1 in -n) exit 1;; -v) exit 0;; esac; exec "$@"',
    "c++": 'echo "${GCC_SAYS:-16.2.0}"',
    "cmake": '[ "$1" != --version ] || exec echo "cmake version ${CMAKE_SAYS:-4.4.0}"\n'
             '[ "$1" = --preset ] || { echo "$NINJA_SAYS"; exit "${NINJA_CODE:-0}"; }\n'
             'touch build/release/build.ninja\n'
             'echo "STELE_PROGRAMS_ONLY:BOOL=${3#*=}" > build/release/CMakeCache.txt',
    "ninja": 'echo "$NINJA_SAYS"',
    "ctest": 'echo "path $PATH" >> "$CALLS"\n'
             'while [ "$1" != --output-junit ]; do shift; done\n'
             '[ -z "$STATUS" ] || \n'
             'echo "<s><testcase status=\\"$STATUS\\"/></s>" >"$2"',
    "../build/release/bin/steled": "exec sleep 30",
    # Healthy once all members have started.
    "../build/release/bin/stele": '[ "$(grep -c ^steled "$CALLS")" -ge "$MEMBERS" ]',
}


def free_range(count):
    """The first of `count` consecutive free ports."""
    for _ in range(20):
        ports = free_ports(count)
        if ports == list(range(ports[0], ports[0] + count)):
            return ports[0]
    raise RuntimeError(f"no {count} consecutive free ports")


class DevTest(unittest.TestCase):
    def setUp(self):
        holder = tempfile.TemporaryDirectory(prefix="stele-dev-")
        self.addCleanup(holder.cleanup)
        self.tree = pathlib.Path(holder.name).resolve()
        for file in SOURCE / "dev", SOURCE / "packages.txt", *SOURCE.glob("tools/**/*"):
            copy = self.tree / file.relative_to(SOURCE)
            copy.parent.mkdir(parents=True, exist_ok=True)
            if file.is_file():
                shutil.copy(file, copy)
        (self.tree / "fakes").mkdir()
        (self.tree / "build/release/bin").mkdir(parents=True)
        for name, body in FAKES.items():
            fake = self.tree / "fakes" / name
            fake.write_text(f'#!/bin/sh\necho "{fake.name} $*" >> "$CALLS"\n{body}\n')
            fake.chmod(0o755)
        self.log = self.tree / "calls"
        self.log.touch()
        subprocess.run(["chmod", "-R", "a+rwX", self.tree], check=True)
        self.port = free_range(6)

    def dev(self, *words, stdin=subprocess.DEVNULL, user=NOBODY, **variables):
        """Runs without root, so that a command that escaped the fakes could install nothing."""
        self.log.write_text("")
        environment = {"PATH": f"{self.tree}/fakes:/usr/bin:/bin", "CALLS": str(self.log),
                       "MEMBERS": "1", **variables}
        return subprocess.run([self.tree / "dev", *words], env=environment, stdin=stdin, text=True,
                              capture_output=True, timeout=60, check=False, cwd=self.tree,
                              user=user if os.geteuid() == 0 else None)

    def on_terminal(self, *words, **variables):
        master, terminal = pty.openpty()
        self.addCleanup(os.close, master)
        self.addCleanup(os.close, terminal)
        return self.dev(*words, stdin=terminal, **variables)

    def up(self, *words, **variables):
        return self.on_terminal("up", "--once", "--port", str(self.port), *words, **variables)

    def calls(self, program):
        lines = (line.split() for line in self.log.read_text().splitlines())
        return [words[1:] for words in lines if words[:1] == [program]]

    def apt_packages(self, verb):
        return {package for call in self.calls("apt-get")
                if verb in call and "--simulate" not in call
                for package in call[call.index(verb) + 1:]}

    def configured_with(self):
        return [call[2] for call in self.calls("cmake") if call[0] == "--preset"]

    def test_up_installs_only_what_the_build_needs(self):
        done = self.up()
        self.assertEqual(done.returncode, 0, done.stderr)
        installed = self.apt_packages("install")
        self.assertLessEqual({"g++", "clang-22", "librocksdb-dev"}, installed)
        for_tests = {"libgtest-dev", "libbenchmark-dev", "clang-tidy-22", "python3", "etcd-client"}
        self.assertEqual(installed & (WITH_SERVICES | for_tests), set())
        self.assertEqual(self.apt_packages("download"), set())

    def test_an_older_toolchain_stops_up_before_it_installs(self):
        for says, message in [
                ({"GCC_SAYS": "12"}, "needs GCC 16 or later, but c++ is version 12."),
                ({"CXX": "g++-0"}, "needs GCC 16 or later, but g++-0 is missing."),
                ({"CMAKE_SAYS": "3.31.6"}, "needs CMake 4.4 or later, but cmake is version 3.31")]:
            done = self.up(**says)
            self.assertEqual((done.returncode, self.calls("apt-get")), (1, []))
            self.assertIn(message, done.stderr)
        self.assertEqual(self.up(GCC_SAYS="17", CMAKE_SAYS="4.10.1").returncode, 0)

    def test_up_shows_the_time_that_remains_and_a_failed_build(self):
        done = self.up(NINJA_CODE="1", NINJA_SAYS=(
            "[1/4 0.5] Building a\n[2/4 60.1] Building b\n[3/4 99.0] Building /stele_joint_c\n"
            "[4/4 99.9] Building d\nerror: e"))
        self.assertIn("[1/4] Building a\n[2/4] about 3 min left: Building b\n"
                      "[3/4] under a minute left: Building /stele_joint_c\n"
                      "[4/4] Building d\nerror: e\n", done.stdout)
        self.assertIn("the build failed", done.stderr)

    def test_packages_come_from_the_full_build(self):
        for options in [], ["--tarball"]:
            self.dev("package", *options, STELE_SKIP_BOOTSTRAP="1", NINJA_CODE="1")
            self.assertEqual(self.calls("cmake")[-1][:3], ["--build", "--preset", "full"])

    def test_test_unpacks_the_packages_that_have_services(self):
        self.on_terminal("test")
        self.assertIn("libgtest-dev", self.apt_packages("install"))
        self.assertEqual(self.apt_packages("install") & WITH_SERVICES, set())
        self.assertLessEqual(WITH_SERVICES, self.apt_packages("download"))
        self.assertEqual(self.calls("path")[0][0].split(":")[0], f"{self.tree}/build/reference/bin")
        self.on_terminal("test")
        self.assertEqual(self.apt_packages("download"), set(), "downloaded a second time")

    def test_test_after_up_gets_the_tests_and_up_keeps_them(self):
        self.up()
        self.assertEqual(self.configured_with(), ["-DSTELE_PROGRAMS_ONLY=ON"])
        self.on_terminal("test")
        self.assertEqual(self.configured_with(), ["-DSTELE_PROGRAMS_ONLY=OFF"])
        self.up()
        self.assertEqual(self.configured_with(), [])

    def test_a_busy_port_stops_up_before_it_installs_or_builds(self):
        for busy in self.port, self.port + 5:
            with socket.create_server(("127.0.0.1", busy)):
                done = self.up("--members", "3")
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, f"already listens on 127.0.0.1:{busy}.*--port")
            self.assertEqual(self.log.read_text(), "")

    def test_port_moves_every_member_and_its_data(self):
        done = self.up("--members=3", MEMBERS="3")
        self.assertEqual(done.returncode, 0, done.stderr)
        members = [dict(zip(call[::2], call[1::2])) for call in sorted(self.calls("steled"))]
        urls = [each[f"--listen-{kind}-urls"] for each in members for kind in ("client", "peer")]
        self.assertEqual(urls, [f"http://127.0.0.1:{self.port + i}" for i in range(6)])
        self.assertEqual(members[0]["--data-dir"], f"./m1-{self.port}.stele")

    def test_a_part_of_the_long_tier_selects_its_tests(self):
        self.dev("test", "--long", "drill", "-V", STELE_SKIP_BOOTSTRAP="1")
        self.assertIn(" -L ^long$ -R ^stele_drill_ -V\n", self.log.read_text())
        self.dev("test", "--long", "-V", STELE_SKIP_BOOTSTRAP="1")
        self.assertNotIn(" -L ", self.log.read_text())
        refused = self.dev("test", "--long", "fault")
        self.assertIn("its parts are: faults ", refused.stderr)
        self.assertEqual((refused.returncode, self.log.read_text()), (1, ""))

    def test_the_extended_part_has_what_the_default_tier_leaves_out(self):
        def selection(*words):
            self.dev("test", *words, STELE_SKIP_BOOTSTRAP="1")
            (call,) = self.calls("ctest")
            return {option: value for option, value in zip(call, call[1:])
                    if option in ("-R", "-E", "-L", "-LE")}

        default = selection()
        self.assertRegex("stele_drill_test.short", default["-E"])
        self.assertEqual(selection("--long", "extended"), {"-LE": "^long$", "-R": default["-E"]})
        self.assertEqual(selection("-R", "drill"), {"-LE": "^long$", "-R": "drill"})

    def test_the_long_tier_resumes_and_writes_a_table(self):
        git = self.tree / "fakes/git"
        git.write_text('#!/bin/sh\ncase $1 in rev-parse) echo "$HEAD";;\n'
                       'diff) [ "$3" = HEAD ] || [ "$3" = "$HEAD" ];; esac\n')
        git.chmod(0o755)
        with open(self.tree / "tools/dev/test.sh", "a", encoding="ascii") as script:
            script.write("long_parts() { echo faults links; }\n")

        def run(*part, head, status):
            done = self.dev("test", "--long", *part, STELE_SKIP_BOOTSTRAP="1", HEAD=head,
                            STATUS=status)
            return done.returncode, len(self.calls("ctest")), done.stdout.splitlines()[-1]

        self.assertEqual(run("links", head="a", status="run"), (0, 1, "1 passed, 0 failed"))
        self.assertEqual(run(head="a", status="fail"), (1, 1, "1 passed, 1 failed"))
        rows = (self.tree / "build/long/results.tsv").read_text().splitlines()
        self.assertEqual([row.split()[:3] for row in rows[1:]],
                         [["links", "a", "passed"], ["faults", "a", "failed"]])
        self.assertEqual(run(head="a", status="run"), (0, 1, "2 passed, 0 failed"))
        self.assertEqual(run(head="b", status="run"), (0, 2, "2 passed, 0 failed"))

    def test_the_part_core_has_what_no_other_part_has(self):
        names = ["stele_kill_test", "stele_sim_recovery.calls", "stele_in_no_list_test"]
        (self.tree / "build/release/CTestTestfile.cmake").write_text("".join(
            f"add_test({name} true)\nset_tests_properties({name} PROPERTIES LABELS long)\n"
            for name in names))
        (self.tree / "fakes/ctest").unlink()
        (self.tree / "fakes/ctest").symlink_to(shutil.which("ctest"))
        for part, name in zip(["faults", "sim-calls", "core"], names):
            # The toolchain may be in root's home. Nothing is installed without the bootstrap.
            done = self.dev("test", "--long", part, "--no-label-summary", user=None,
                            STELE_SKIP_BOOTSTRAP="1")
            self.assertEqual([each for each in names if each in done.stdout], [name], done.stderr)

    def test_the_scheduled_workflow_has_every_part(self):
        parts = self.dev("test", "--long", "none").stderr.partition("its parts are: ")[2].split()
        lines = (SOURCE / ".github/workflows/scheduled.yml").read_text().splitlines()
        scheduled = [line.split()[-1] for line in lines if "- test --long " in line]
        self.assertCountEqual([*scheduled, "default", "extended"], parts)

    def test_a_missing_library_does_not_upgrade_a_service_from_its_source_package(self):
        def package(name, version, last_line):
            return (f"Package: {name}\nSource: suite\nVersion: {version}\nArchitecture: all\n"
                    f"{last_line}\n\n")

        (self.tree / "status").write_text(package("sshd", 1, "Status: install ok installed"))
        (self.tree / "Packages").write_text(
            "".join(package(name, 2, "Filename: x\nSize: 1") for name in ("sshd", "library")))
        (self.tree / "packages.txt").write_text("library\n")
        (self.tree / "fakes/apt-get").write_text(
            '#!/bin/sh\ncase " $* " in *" install "*) /usr/bin/apt-get --simulate '
            '--with-source ./Packages -o Dir::State::status=./status -o Dir::Etc=/none '
            '"$@" 2>&1 | tee -a "$CALLS";; esac\n')
        done = self.up()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual({call[0] for call in self.calls("Inst")}, {"library"})

    def test_lint_fails_without_the_history(self):
        done = self.dev("lint", "--new", STELE_SKIP_BOOTSTRAP="1")
        self.assertEqual(done.returncode, 1)
        self.assertIn("git fetch --unshallow", done.stderr)

    def test_lint_knows_scripts_by_their_first_line(self):
        for line, name in [("#!/usr/bin/env python3", "script.py"), ("#!/bin/sh -e", "script.sh"),
                           ("#!/usr/bin/env bash", "script.sh"), ("python", "script")]:
            (self.tree / "script").write_text(line + "\n")
            done = subprocess.run(["bash", "-c", "source tools/dev/lint.sh; lint_name script"],
                                  cwd=self.tree, capture_output=True, text=True, check=True)
            self.assertEqual(done.stdout, name + "\n")

    def test_help_installs_and_builds_nothing(self):
        for script in "tests/fuzz/run", "bench/comparison/slow_disk", "bench/discovery/compare":
            fake = self.tree / script
            fake.parent.mkdir(parents=True, exist_ok=True)
            fake.write_text(f'#!/bin/sh\necho "{script} $*"\n')
            fake.chmod(0o755)
        general = self.dev("help").stdout
        self.assertIn("./dev up", general)
        for words, expected in [
                *((f"{command} --help", general) for command in (
                    "up", "test", "bench", "bench limits", "format", "lint", "build", "docs",
                    "package")),
                ("test --long -h", general),
                ("fuzz --help", "tests/fuzz/run --help\n"),
                ("bench slow-disk --rounds 3 -h", "bench/comparison/slow_disk --help\n"),
                ("bench discovery --help", "bench/discovery/compare --help\n")]:
            with self.subTest(words):
                done = self.on_terminal(*words.split())
                self.assertEqual((done.returncode, done.stdout, self.log.read_text()),
                                 (0, expected, ""))

    def test_an_unknown_benchmark_is_refused_before_the_build(self):
        done = self.on_terminal("bench", "side_by_side")
        self.assertEqual((done.returncode, self.log.read_text()), (1, ""))
        self.assertIn("unknown benchmark 'side_by_side'", done.stderr)

    def test_default_ports(self):
        script = 'source tools/dev/ports.sh; client_ports "$DEFAULT_PORT" 3'
        ports = subprocess.check_output(["bash", "-c", script], cwd=self.tree, text=True)
        self.assertEqual(ports.split(), ["2379", "22379", "32379"])

    def test_an_invalid_port_is_refused(self):
        for port in "", "0", "08", "-1", "http", "65535", "9" * 20:
            self.assertIn("--port is a number from 1 to", self.dev("up", f"--port={port}").stderr)
            self.assertEqual(self.log.read_text(), "")

    def test_sudo_may_ask_for_a_password_on_a_terminal(self):
        done = self.on_terminal("build")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(["-v"], self.calls("sudo"))

    def test_without_a_terminal_the_command_to_run_is_printed(self):
        done = self.dev("build")
        self.assertEqual(done.returncode, 1)
        self.assertIn("sudo apt-get install --no-install-recommends", done.stderr)
        self.assertEqual(self.calls("apt-get"), [])

    def test_an_installed_service_is_neither_upgraded_nor_removed(self):
        for plan in "Inst sshd [1] (2 Debian [amd64])", "Remv sshd [1]":
            done = self.up(PLAN=plan)
            self.assertEqual(done.returncode, 1)
            self.assertIn("which have services: sshd", done.stderr)
            self.assertEqual(self.apt_packages("install"), set())

    def test_a_library_may_be_upgraded_and_no_service_is_restarted_for_it(self):
        done = self.up(PLAN="Inst libssl3 [1] (2 Debian [amd64])")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("NEEDRESTART_SUSPEND=1", self.calls("sudo")[-1])


if __name__ == "__main__":
    if not {"VERSION_CODENAME=bookworm", "VERSION_CODENAME=trixie"}.intersection(
            pathlib.Path("/etc/os-release").read_text().split()):
        print("skipped: ./dev installs packages on Debian 12 and 13 only")
        sys.exit(77)
    unittest.main()
