"""The kinds of finding in the code, the manual and the alert rules agree."""

import os
import pathlib
import re
import unittest

from findings_document import findings_document

ROOT = pathlib.Path(__file__).resolve().parents[3]
HEADER = (ROOT / "src/base/status/finding.h").read_text()
PAGE = ROOT / "docs/findings.md"
KINDS = re.findall(r'{"([a-z-]+)", KindRow::k(\w+), KindRow::k(\w+)}', HEADER)
RULES = {rule.split()[0]: rule for rule in
         (ROOT / "contrib/prometheus/stele-alerts.yml").read_text().split("- alert:")[1:]}


def documented(severity):
    """The alert of each kind in that section of the manual."""
    section = PAGE.read_text().split(f"\n## {severity}s")[1].split("\n## ")[0]
    return {entry.split("`")[0]: "".join(re.findall(r"Its alert is `(\w+)`", entry))
            for entry in section.split("\n### `")[1:]}


class FindingKindsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if "STELE_WRITE_DOCS" in os.environ:
            PAGE.write_text(findings_document(HEADER))

    def test_the_page_is_current(self):
        self.assertEqual(PAGE.read_text(), findings_document(HEADER),
                         "run this test with STELE_WRITE_DOCS=1 in the environment")

    def test_a_kind_needs_a_description(self):
        with self.assertRaisesRegex(ValueError, "new-kind"):
            findings_document('    {"new-kind", KindRow::kNote, KindRow::kMember},\n')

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
