"""Checks that docs/commands.md has what `stele help` prints. STELE_WRITE_DOCS=1 rewrites it.

usage: make_commands_page.py STELE
"""

import difflib
import os
import pathlib
import re
import subprocess
import sys

PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/commands.md"
INTRODUCTION = """# Commands of stele

This page is generated from `stele help` by `tools/release/make_commands_page.py`.
[Compatibility](compatibility.md#the-stele-command) lists the differences from etcdctl."""
COMMON_FLAGS = "Flags of every command"
FOOTER = "`stele help --all` shows the flags of every command."


def help_text(stele: str, *words: str) -> str:
    environment = {name: value for name, value in os.environ.items()
                   if not name.startswith(("STELE_", "ETCDCTL_"))}
    return subprocess.check_output([stele, "help", *words], text=True, env=environment, timeout=60)


def block(text: str) -> str:
    return f"```text\n{text.strip()}\n```"


def command_section(stele: str, command: str) -> str:
    title, details = help_text(stele, *command.split()).split("\n", 1)
    summary = title.removeprefix(f"{command} - ")
    return f"### {command}\n\n{summary}.\n\n{block(details.replace(FOOTER, ''))}"


def make_page(stele: str) -> str:
    commands, flags = help_text(stele, "--all").split("\nCommands:\n")[1].split(COMMON_FLAGS)
    parts = [INTRODUCTION, "## Common flags", block(COMMON_FLAGS + flags)]
    for group in commands.strip().split("\n\n"):
        heading, *rows = (line.strip() for line in group.splitlines())
        parts.append(f"## {heading}")
        parts += [command_section(stele, re.split(r"  +", row)[0]) for row in rows]
    return "\n\n".join(parts) + "\n"


def main() -> None:
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    wanted = make_page(sys.argv[1])
    if os.environ.get("STELE_WRITE_DOCS"):
        PAGE.write_text(wanted, encoding="utf-8")
    found = PAGE.read_text(encoding="utf-8")
    if found != wanted:
        sys.stdout.writelines(difflib.unified_diff(found.splitlines(True), wanted.splitlines(True)))
        sys.exit("docs/commands.md is out of date; run this again with STELE_WRITE_DOCS=1")


if __name__ == "__main__":
    main()
