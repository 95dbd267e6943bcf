"""Generates docs/findings.md from the commented rows of src/base/status/finding.h."""

import re

ROW = re.compile(r'^((?: +//.*\n)*) +{"([a-z-]+)", KindRow::k(\w+), KindRow::k(\w+)}', re.M)
COMMENT = re.compile(r"(.+) Action: (.+?)(?: Alert: (\w+))?")
PAGE = """\
# Findings

This page is generated from `src/base/status/finding.h`.

[`stele status`](monitoring.md), the console, the metric `stele_finding` and the alerts report the
same findings. In JSON, each of the `findings` has a `kind`, a `subject`, `is_problem`, a `text` and
a `fix`. Let scripts match the kind, which never changes. In the commands of a fix, replace the
words in capitals. The metric has only the kinds that a member can find by itself.

## Problems

A problem makes the cluster degraded or unavailable. A critical alert is always about a problem.
{Problem}
## Notes

Notes do not change the verdict or the exit code.
{Note}"""


def entry(kind: str, comment: str, finder: str) -> str:
    text = " ".join(line.strip().removeprefix("// ") for line in comment.splitlines())
    parts = COMMENT.fullmatch(re.sub(r"([\w/]+\.md)(#[\w-]+)?", r"[\1](\g<0>)", text))
    if parts is None:
        raise ValueError(f"{kind} needs a comment with its cause and an 'Action:'")
    cause, action, alert = parts.groups()
    if alert:
        cause += f" Its alert is `{alert}`."
    if finder == "Client":
        cause += " The metric does not have this kind."
    return f"\n### `{kind}`\n\n{cause}\n\n{action}\n"


def findings_document(header: str) -> str:
    sections = {"Problem": "", "Note": ""}
    for comment, kind, severity, finder in ROW.findall(header):
        sections[severity] += entry(kind, comment, finder)
    return PAGE.format_map(sections)
