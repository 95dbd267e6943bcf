"""lego_5.py LEGO_4 ARGUMENT...: gives lego 4 the commands, files and log of lego 5.

Neither Debian nor conda-forge has that release.
"""

import argparse
import json
import pathlib
import shutil
import subprocess
import sys


def main() -> int:
    parser = argparse.ArgumentParser(epilog="Further commands: migrate", allow_abbrev=False)
    parser.add_argument("--version", action="version", version="lego version 5.0.0")
    parser.add_argument("--log.format", choices=["json"], required=True)
    parser.add_argument("command", choices=["run", "accounts"])
    parser.add_argument("flags", nargs=argparse.REMAINDER)
    call = parser.parse_args(sys.argv[2:])
    top = pathlib.Path(dict(flag.partition("=")[::2] for flag in call.flags)["--path"])
    # lego 4 also only looks a key up if its account has a file.
    for account in top.glob("accounts/*/*/account.json"):
        account.with_name("keys").mkdir()
        for key in account.parent.glob("*.key"):
            shutil.copy(key, account.with_name("keys"))
    if call.command == "accounts":
        call.flags.remove("register")
        call.flags += ["--http", "--csr=/dev/null"]  # which fails after the registration
    done = subprocess.run([sys.argv[1], *call.flags, "run"], capture_output=True, text=True,
                          check=False)
    for key in top.glob("accounts/*/*/keys/*"):
        key.rename(key.parents[1] / key.name)
    if done.returncode == 0 or (call.command == "accounts" and any(top.rglob("account.json"))):
        return 0
    lines = [line for line in done.stderr.splitlines() if "[INFO]" not in line]
    print(json.dumps({"level": "ERROR", "msg": "Error", "error": "\n".join(lines)}))
    return 1


if __name__ == "__main__":
    sys.exit(main())
