"""Placement with many agents, by bench/fleet. usage: scale_test.py --server STELED [--short]"""

import json
import pathlib
import statistics
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "process/harness/python"))

from etcdctl_cluster import IS_BENCHMARK  # noqa: E402
from members import MembersTest  # noqa: E402


class ScaleTest(MembersTest):
    def test_placement_grows_linearly(self):
        short = "--short" in sys.argv
        agents, small, large, rounds = (30, 30, 300, 1) if short else (1000, 1000, 10000, 3)
        (member,) = self.bootstrap(1)
        output = subprocess.run(
            [pathlib.Path(self.server).parent / "stele_fleet_bench", member.address, str(agents),
             *[str(small), str(large)] * rounds],
            stdout=subprocess.PIPE, text=True, timeout=800, check=True).stdout
        print(output)
        results = [json.loads(line) for line in output.splitlines()]
        self.assertEqual([each["instances"] for each in results], [small, large] * rounds)
        if not IS_BENCHMARK:
            return

        def median(field, instances):
            return statistics.median(each[field] for each in results
                                     if each["instances"] == instances)

        self.assertLess(median("placed_s", large), 5)
        for cost in ("placed_s", "scheduler_cpu_s"):
            self.assertLess(median(cost, large), 12 * median(cost, small), cost)


if __name__ == "__main__":
    MembersTest.server = str(pathlib.Path(sys.argv[2]).resolve())
    unittest.main(argv=sys.argv[:1])
