"""The kinds of finding in the code, the manual and the alert rules agree."""

import pathlib
import re
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[3]
KINDS = re.findall(r'{"([a-z-]+)", KindRow::k(\w+), KindRow::k(\w+)}',
                   (ROOT / "src/base/status/finding.h").read_text())
RULES = {rule.split()[0]: rule for rule in
         (ROOT / "contrib/prometheus/stele-alerts.yml").read_text().split("- alert:")[1:]}


def documented(severity):
    """The alert of each kind in that table of the manual."""
    table = (ROOT / "docs/status.md").read_text().split(f"### {severity}s")[1].split("\n#")[0]
    return dict(re.findall(r"^\| `([a-z-]+)` \|[^|]+\| (\w*) ?\|", table, re.M))


class FindingKindsTest(unittest.TestCase):
    def test_each_kind_has_one_row(self):
        for severity in "Problem", "Note":
            self.assertTrue(documented(severity))
            self.assertEqual(list(documented(severity)),
                             [name for name, each, _ in KINDS if each == severity])

    def test_the_chart_has_a_copy_of_the_alerts(self):
        copy = ROOT / "contrib/helm/stele/files/stele-alerts.yml"
        self.assertFalse(copy.is_symlink(), "a link would break when the chart is copied")
        self.assertEqual(copy.read_text(), (ROOT / "contrib/prometheus" / copy.name).read_text())

    def test_each_problem_of_the_cluster_has_an_alert(self):
        self.assertEqual([kind for kind, alert in documented("Problem").items()
                          if alert not in RULES], ["access-refused"])

    def test_an_alert_is_critical_only_for_a_problem(self):
        critical = {name for name, rule in RULES.items() if "severity: critical" in rule}
        self.assertLessEqual(critical, set(documented("Problem").values()))

    def test_each_alert_is_documented_with_the_kinds_that_it_reads(self):
        alerts = documented("Problem") | documented("Note")
        exported = {name for name, _, finder in KINDS if finder == "Member"}
        for name, rule in RULES.items():
            if name not in alerts.values():
                self.assertIn(name, (ROOT / "docs/monitoring.md").read_text())
            for kinds in re.findall(r'stele_finding{kind=~?"(.*?)"', rule):
                self.assertEqual(set(kinds.split("|")),
                                 {kind for kind in exported if alerts[kind] == name})


if __name__ == "__main__":
    unittest.main()
