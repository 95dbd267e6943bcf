"""Every relative link in a Markdown file leads to a file, and its anchor to a heading."""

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


def markdown_files(root):
    for directory, subdirectories, names in os.walk(root):
        relative = pathlib.Path(directory).relative_to(root)
        subdirectories[:] = [name for name in sorted(subdirectories)
                             if not NOT_SOURCES.fullmatch(str(relative / name))]
        yield from (root / relative / name for name in sorted(names) if name.endswith(".md"))


def prose(path):
    """The text of a page without its fenced code blocks."""
    return re.sub(r"^ *```.*?^ *```", "", path.read_text(encoding="utf-8"), flags=re.M | re.S)


def links(path):
    text = re.sub(r"`[^`\n]*`", "", prose(path))
    return re.findall(r"\]\(([^)\s]+)[^)]*\)", text) + re.findall(r"^\[.+\]: +(\S+)", text, re.M)


def anchors(path):
    """The anchors that GitHub gives to the headings of a page."""
    seen = collections.Counter()
    for heading in re.findall(r"^#+ +(.*?) *$", prose(path), re.M):
        title = re.sub(r"\[(.*?)\]\(.*?\)", r"\1", heading)
        anchor = re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-")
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


class LinksTest(unittest.TestCase):
    def test_all_links_resolve(self):
        self.assertIn(ROOT / "docs" / "quickstart.md", markdown_files(ROOT))
        broken = list(broken_links(ROOT))
        self.assertFalse(broken, "\n" + "\n".join(broken))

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
