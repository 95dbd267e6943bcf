"""The manual's tour of the fleet works as printed, on what `./dev up --fleet` runs."""

import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import unittest

from lab_case import ROOT, LabCase, fleet_lab, main


def take_tour(case: unittest.TestCase, checkout: pathlib.Path, programs: pathlib.Path,
              limit_s: float = 4 * fleet_lab.PATIENCE_S) -> None:
    readme = (ROOT / "docs/fleet/fleet.md").read_text()
    tour = re.search(r"```sh\n(\. build/fleet.*?)```", readme, re.S)[1]
    done = subprocess.run(
        ["bash", "-e", "-c", tour], cwd=checkout,
        env={"PATH": f"{programs}:/usr/bin:/bin"},
        capture_output=True, text=True, timeout=limit_s, check=False)
    case.assertEqual(done.returncode, 0, done.stdout + done.stderr)
    case.assertRegex(done.stdout, r"app +running +2/2")
    case.assertRegex(done.stdout, r"migrate +finished")
    case.assertEqual(re.findall(r"(?m)^(\w+) from app-\d-\w+: order (\d)", done.stdout),
                     [("hello", "1"), ("hello", "2"), ("hello", "3"), ("hi", "4")])
    case.assertRegex(done.stdout, r"migrate unchanged")
    case.assertRegex(done.stdout, r"(?m)^proxy-1-\w+ \| .*GET / ")
    case.assertRegex(done.stdout, r"stele.db.data +host\d +unused")


class TourTest(unittest.TestCase):
    def test_readme(self):
        checkout = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (checkout / "build").mkdir()
        (checkout / "examples").symlink_to(ROOT / "examples")
        fleet = subprocess.Popen(
            [sys.executable, "-B", ROOT / "tools/lab/fleet_up.py", LabCase.programs, "2379",
             *["--docker"] * (LabCase.engine == "docker"), *["--newest"] * LabCase.newest],
            cwd=checkout, stdout=subprocess.PIPE, text=True, preexec_fn=fleet_lab.die_with_parent)
        self.addCleanup(fleet.communicate, timeout=fleet_lab.PATIENCE_S)
        self.addCleanup(fleet.send_signal, signal.SIGTERM)
        self.assertTrue(any("Ctrl-C" in line for line in fleet.stdout))
        take_tour(self, checkout, LabCase.programs)


if __name__ == "__main__":
    main()
