"""The files in contrib/systemd, without a running systemd: unit_files_test.py STELE."""

import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
FOLDER = SOURCE / "contrib/systemd"
UNITS = sorted(FOLDER.glob("*.service"))
SCRIPTS = ["checked-stele", "with-certificate"]
STELE = pathlib.Path(sys.argv[1]).resolve()


def run(*words, **variables):
    """The exit code, and both outputs together."""
    done = subprocess.run(words, env={**os.environ, **variables}, text=True, timeout=60,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.returncode, done.stdout


def setting(unit, name):
    return re.search(rf"^{name}=(.*)", unit.read_text().replace("\\\n", ""), re.M)[1]


class ScratchCase(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))


class UnitsTest(ScratchCase):
    def verify(self, name, text):
        """In a root that has only the unit, its programs and the units that it depends on."""
        units = self.root / "etc/systemd/system"
        units.mkdir(parents=True, exist_ok=True)
        for program in "bin/sh", *(f"usr/libexec/stele/{each}" for each in SCRIPTS):
            (self.root / program).parent.mkdir(parents=True, exist_ok=True)
            (self.root / program).touch(0o755)
        (units / "sysinit.target").write_text("[Unit]\n")
        (units / "web.service").write_text("[Service]\nExecStart=/bin/sh\n")
        (units / name).write_text(text)
        return run("systemd-analyze", "verify", "--man=no", f"--root={self.root}",
                   name.replace("@", "@web"))

    def test_systemd_has_no_complaint(self):
        self.assertEqual(len(UNITS), 7)
        for unit in UNITS:
            with self.subTest(unit.name):
                self.assertEqual(self.verify(unit.name, unit.read_text()), (0, ""))

    def test_each_name_has_its_own_user(self):
        self.assertEqual({setting(unit, "User") for unit in UNITS}, {"stele-%i"})

    def test_systemd_would_notice_a_mistake(self):
        text = UNITS[0].read_text().replace("Restart=", "Restrat=")
        self.assertIn("Restrat", self.verify(UNITS[0].name, text)[1])

    def test_stele_has_the_commands_and_flags(self):
        for unit in UNITS:
            with self.subTest(unit.name):
                words = setting(unit, "ExecStart").split("/checked-stele ")[1].split()
                command = [word for word in words if word.isalpha()]
                text = run(STELE, "help", *command)[1]
                self.assertIn(f"Usage:\n  stele {' '.join(command)} ", text)
                for flag in (word.split("=")[0] for word in words if word.startswith("--")):
                    self.assertRegex(text, rf"\n +{flag}[= ]")

    def test_systemd_waits_longer_than_a_wrapper(self):
        for name in "elect", "exec", "register":
            unit = FOLDER / f"stele-{name}@.service"
            self.assertIn("--stop-timeout=${STOP_TIMEOUT}", setting(unit, "ExecStart"))
            own = int(re.search(r"STOP_TIMEOUT=(\d+)s", setting(unit, "Environment"))[1])
            self.assertGreaterEqual(int(setting(unit, "TimeoutStopSec")[:-1]), own + 15, name)
            self.assertEqual(setting(unit, "KillMode"), "mixed", name)


class WithCertificateTest(ScratchCase):
    def print_key(self, directory):
        return run(FOLDER / "with-certificate", "sh", "-c", 'echo "$STELE_KEY|$0"', "a b",
                   CERT_DIR=str(directory), STELE_KEY="before")

    def test_it_passes_the_variables_and_the_arguments(self):
        (self.root / "env").write_text("export STELE_KEY='/a b/client.key'\n")
        self.assertEqual(self.print_key(self.root), (0, "/a b/client.key|a b\n"))
        self.assertEqual(self.print_key(""), (0, "before|a b\n"))

    def test_a_missing_file_is_a_bad_argument(self):
        code, output = self.print_key(self.root)
        self.assertEqual(code, 128)
        self.assertIn(f"cannot read {self.root}/env", output)


class CheckedSteleTest(unittest.TestCase):
    def stele(self, *words):
        return run(FOLDER / "checked-stele", *words, PATH=str(STELE.parent))

    def test_it_runs_stele_once(self):
        self.assertEqual(self.stele("version"), run(STELE, "version"))

    def test_a_flag_that_cannot_be_parsed_is_a_bad_argument(self):
        for flag in "--no-such-flag", "--weight=heavy":
            code, output = self.stele("service", "register", flag)
            self.assertEqual(code, 128, output)
            self.assertIn(flag.split("=")[0], output)


if __name__ == "__main__":
    if not shutil.which("systemd-analyze"):
        sys.exit("no systemd-analyze; run tools/references/unpack_references, then ctest again")
    unittest.main(argv=sys.argv[:1], verbosity=2)
