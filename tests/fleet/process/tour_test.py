"""The manual's tour of the fleet works as printed, on what `./dev up --fleet` runs."""

import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

from lab_case import ROOT, LabCase, fleet_lab, main


class TourTest(unittest.TestCase):
    def test_readme(self):
        readme = (ROOT / "docs/fleet/fleet.md").read_text()
        tour = re.search(r"```sh\n(\. build/fleet.*?)```", readme, re.S)[1]
        checkout = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (checkout / "build").mkdir()
        (checkout / "examples").symlink_to(ROOT / "examples")
        fleet = subprocess.Popen(
            [sys.executable, "-B", ROOT / "tools/fleet_up.py", LabCase.programs, "2379"],
            cwd=checkout, stdout=subprocess.PIPE, text=True, preexec_fn=fleet_lab.die_with_parent)
        self.addCleanup(fleet.communicate, timeout=fleet_lab.PATIENCE_S)
        self.addCleanup(fleet.send_signal, signal.SIGTERM)
        self.assertTrue(any("Ctrl-C" in line for line in fleet.stdout))
        done = subprocess.run(
            ["bash", "-e", "-c", tour], cwd=checkout,
            env={"PATH": f"{LabCase.programs}:/usr/bin:/bin"},
            capture_output=True, text=True, timeout=4 * fleet_lab.PATIENCE_S, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"app +running +2/2")
        self.assertRegex(done.stdout, r"migrate +finished")
        self.assertEqual(re.findall(r"(?m)^(\w+) from app-\d-\w+: order (\d)", done.stdout),
                         [("hello", "1"), ("hello", "2"), ("hello", "3"), ("hi", "4")])
        self.assertRegex(done.stdout, r"migrate unchanged")
        self.assertRegex(done.stdout, r"(?m)^proxy-1-\w+ \| .*GET / ")
        self.assertRegex(done.stdout, r"stele.db.data +host\d +unused")


if __name__ == "__main__":
    main()
