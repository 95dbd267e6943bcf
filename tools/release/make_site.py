"""Builds the manual as a site in build/site."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

ROOT = pathlib.Path(__file__).resolve().parents[2]
SITE = ROOT / "build/site"
LINK = re.compile(r"\[([^][]*)\]\(([^)#\s:]+)(#[^)\s]*)?\)")
CONFIGURATION = """
site_name: Stele
theme: {name: material, font: false}
use_directory_urls: false
markdown_extensions:
  - pymdownx.superfences
  - pymdownx.escapeall
  - toc:
      slugify: !!python/object/apply:pymdownx.slugs.slugify {kwds: {case: lower}}
nav: """


def navigation() -> list[object]:
    """The parts and pages of the table in docs/README.md."""
    parts: list[object] = []
    pages: list[dict[str, str]] = []
    for part, cell in re.findall(r"(?m)^\| (\w*) ?\| (\[.*?) \|",
                                 (ROOT / "docs/README.md").read_text()):
        if part:
            pages = []
            parts.append({part: pages})
        pages += [{title: os.path.normpath(f"docs/{path}")} for title, path, _ in LINK.findall(cell)
                  if path.endswith(".md")]
    return [{"Home": "README.md"}, {"All pages": "docs/README.md"}, *parts]


def stage(source: pathlib.Path, directory: pathlib.Path) -> None:
    """Copies a file into `directory`, and all files to which it links."""
    copy = directory / source.relative_to(ROOT)
    if copy.exists():
        return
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy(source, copy)
    if source.suffix != ".md":
        return

    def follow(link: re.Match[str]) -> str:
        target = (source.parent / link[2]).resolve()
        if target.is_dir():
            return link[1]
        if target.exists():
            stage(target, directory)
        return link[0]

    # mkdocs needs the contents of list items indented by four columns, as cmark writes them.
    copy.write_text(subprocess.check_output(
        ["cmark-gfm", "--extension", "table", "--to", "commonmark"], text=True,
        input=LINK.sub(follow, source.read_text())))


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        scratch = pathlib.Path(name)
        stage(ROOT / "README.md", scratch / "docs")
        (scratch / "mkdocs.yml").write_text(CONFIGURATION + json.dumps(navigation()))
        subprocess.run(["mkdocs", "build", "--strict", "--site-dir", SITE], cwd=scratch, check=True)
    print("The search needs a web server. Start one, and open http://127.0.0.1:8000/:\n"
          "  python3 -m http.server --bind 127.0.0.1 --directory build/site")


if __name__ == "__main__":
    main()
