"""Every relative link in a Markdown file leads to a file, and its anchor to a heading.

So does every page that another file names, in a comment or in a program's message.
"""

import collections
import os
import pathlib
import re
import tempfile
import unittest
import urllib.parse

ROOT = pathlib.Path(__file__).resolve().parents[2]
# Generated or downloaded. The tree is walked because it need not be a git checkout.
NOT_SOURCES = re.compile(r"build|(.*/)?(\..*|node_modules|.*\.stele)|debian/(stele-\w+|tmp)")
# These write reports or sample pages of their own, so only their paths with docs/ are citations.
WRITES_PAGES = re.compile(r"(tests/)?bench/.*")
# This test's samples, and files that earlier releases wrote.
NOT_CITING = re.compile(r"tests/docs/links_test\.py|tests/.*/golden\w*/.*")
CITATION = re.compile(r"""
    (?: (?: "(?P<before>[A-Z][^"\n]*)" | [Ss]ee\ (?P<word>[A-Z]\w+) ) \ in\ (?:Stele's\ )? )?
    (?<![\w./*-]) (?P<page>[\w./-]*\w\.md) \b
    (?: \#(?P<anchor>[\w-]+) | (?:,\ |\ \()"(?P<after>[A-Z][^"\n]*)" )?""", re.X)


def source_files(root):
    for directory, subdirectories, names in os.walk(root):
        relative = pathlib.Path(directory).relative_to(root)
        subdirectories[:] = [name for name in sorted(subdirectories)
                             if not NOT_SOURCES.fullmatch(str(relative / name))]
        yield from (root / relative / name for name in sorted(names))


def markdown_files(root):
    return (path for path in source_files(root) if path.suffix == ".md")


def prose(path):
    """The text of a page without its fenced code blocks."""
    return re.sub(r"^ *```.*?^ *```", "", path.read_text(encoding="utf-8"), flags=re.M | re.S)


def links(path):
    text = re.sub(r"`[^`\n]*`", "", prose(path))
    return re.findall(r"\]\(([^)\s]+)[^)]*\)", text) + re.findall(r"^\[.+\]: +(\S+)", text, re.M)


def anchor_of(title):
    return re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")


def anchors(path):
    """The anchors that GitHub gives to the headings of a page."""
    seen = collections.Counter()
    for heading in re.findall(r"^#+ +(.*?) *$", prose(path), re.M):
        title = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", heading)
        anchor = anchor_of(title)
        yield f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor
        seen[anchor] += 1


def broken_links(root):
    for page in markdown_files(root):
        for link in links(page):
            url = urllib.parse.urlsplit(link)
            if url.scheme or url.netloc:
                continue
            target = page.parent / urllib.parse.unquote(url.path) if url.path else page
            if not target.exists():
                yield f"{page.relative_to(root)}: {link}: no such file"
            elif url.fragment and target.suffix == ".md" and url.fragment not in anchors(target):
                yield f"{page.relative_to(root)}: {link}: no such heading"


def citations(path):
    """The pages that a file names, each with its anchor or an empty string."""
    data = path.read_bytes() if path.is_file() else b""
    if b".md" not in data or b"\0" in data:
        return
    text = re.sub(r"https?://\S+", "", data.decode(errors="replace"))
    text = re.sub(r'"\n\s*"', "", text)  # a string literal that continues on the next line
    text = re.sub(r"\n\s*(//|#) ", " ", text)  # a comment that does
    for found in CITATION.finditer(text.replace('\\"', '"').replace("\\n", " ")):
        heading = found["before"] or found["word"] or found["after"] or ""
        yield found["page"], found["anchor"] or anchor_of(heading)


def broken_citations(root):
    for path in source_files(root):
        relative = str(path.relative_to(root))
        if path.suffix == ".md" or NOT_CITING.fullmatch(relative):
            continue
        for page, anchor in citations(path):
            if "docs/" in page:
                places = [root / page[page.index("docs/"):]]
            elif WRITES_PAGES.fullmatch(relative):
                continue
            else:
                places = [base / page.lstrip("/") for base in (root / "docs", root, path.parent)]
            targets = [place for place in places if place.exists()]
            if not targets:
                yield f"{relative}: {page}: no such file"
            elif anchor and not any(anchor in anchors(target) for target in targets):
                yield f"{relative}: {page}#{anchor}: no such heading"


class LinksTest(unittest.TestCase):
    def test_all_links_resolve(self):
        self.assertIn(ROOT / "docs" / "quickstart.md", markdown_files(ROOT))
        broken = list(broken_links(ROOT))
        self.assertFalse(broken, "\n" + "\n".join(broken))

    def test_all_cited_pages_exist(self):
        broken = list(broken_citations(ROOT))
        self.assertFalse(broken, "\n" + "\n".join(broken))

    def test_broken_citations_are_found(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (root / "docs").mkdir()
        (root / "docs" / "a.md").write_text("# Moving back\n")
        (root / "main.cc").write_text(r"""
            // docs/a.md#moving-back, (a.md, "Moving back"), *.md, https://example.org/x.md
            // docs/gone.md, a.md#anchor and "Two
            // lines" in docs/a.md.
            Fail("see Problems in a.md, or lost.md");
            Fail("(docs/a.md, \"Moving "
                 "in\")");""")
        self.assertEqual(list(broken_citations(root)), [
            "main.cc: docs/gone.md: no such file",
            "main.cc: a.md#anchor: no such heading",
            "main.cc: docs/a.md#two-lines: no such heading",
            "main.cc: a.md#problems: no such heading",
            "main.cc: lost.md: no such file",
            "main.cc: docs/a.md#moving-in: no such heading"])

    def test_broken_links_are_found(self):
        with tempfile.TemporaryDirectory() as directory:
            root = pathlib.Path(directory)
            (root / "docs").mkdir()
            (root / "a.md").write_text("# Runbook: `a` disk\n# Twice\n# Twice\n```\n# Code\n```\n")
            (root / "docs" / "b.md").write_text(
                "[ok](../a.md#runbook-a-disk) [ok](../a.md#twice-1) [ok](https://example.org/x)\n"
                "`[code](gone.md)` [bad](a.md) [bad](../a.md#code) [bad](#twice)\n"
                "[bad]: gone.md\n")
            self.assertEqual(list(broken_links(root)), [
                "docs/b.md: a.md: no such file",
                "docs/b.md: ../a.md#code: no such heading",
                "docs/b.md: #twice: no such heading",
                "docs/b.md: gone.md: no such file"])


if __name__ == "__main__":
    unittest.main()
