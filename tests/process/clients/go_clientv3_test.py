"""Go's official client, unchanged, from Debian's packages: the same program against three members of
Debian's etcd and of Stele, and the same lines come out.
usage: go_clientv3_test.py DIRECTORY --server STELED [--reference ETCD] [--scene NAME]

Builds go_clientv3/ into DIRECTORY, where the next run finds it. Ends with 77 where there is no Go or
no client. What the program cannot do itself (killing members) it asks for with a line that begins
with '@'.
"""

import argparse
import difflib
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import threading

from etcdctl_cluster import dying_with_parent
from members import Cluster, Member

GOPATH = pathlib.Path(__file__).resolve().parents[3] / "build/long/go/root/usr/share/gocode"
CLIENT = GOPATH / "src/go.etcd.io/etcd/clientv3"
BUILD_S = 600
PLAY_S = 200


def build(directory, source=pathlib.Path(__file__).with_name("go_clientv3")):
    directory.mkdir(parents=True, exist_ok=True)
    program = directory / source.name
    environment = {**os.environ, "GO111MODULE": "off", "GOPATH": str(GOPATH), "GOFLAGS": "",
                   "GOCACHE": str(directory / "cache"), "CGO_ENABLED": "0"}
    subprocess.run(["go", "build", "-o", str(program), "."], env=environment, timeout=BUILD_S,
                   check=True, cwd=source)
    return program


def play(program, server, directory, scene):
    """What the program printed against three members of the server."""
    cluster = Cluster(server, directory, members=3).start()
    command = [str(program), *cluster.clients, *(["--scene", scene] if scene else [])]
    lines = []
    with subprocess.Popen(dying_with_parent(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True, errors="replace") as calls:
        limit = threading.Timer(PLAY_S, calls.kill)
        limit.start()
        for line in calls.stdout:
            if not line.startswith("@"):
                lines.append(line)
                continue
            word, member = line[1:].split()
            {"kill": Member.end, "start": Member.start}[word](cluster[int(member)])
            calls.stdin.write("done\n")
            calls.stdin.flush()
        limit.cancel()
        lines.append(f"ended with {calls.wait()}\n")
    cluster.stop()
    return lines


def main():
    arguments = argparse.ArgumentParser()
    arguments.add_argument("directory", type=pathlib.Path)
    arguments.add_argument("--server", required=True)
    arguments.add_argument("--reference", default="etcd")
    arguments.add_argument("--scene", default="")
    wanted = arguments.parse_args()
    if shutil.which("go") is None or not CLIENT.is_dir():
        print("skipped: Go or its etcd client is missing; run ./dev test --long clients")
        sys.exit(77)
    os.environ["STELE"] = str(pathlib.Path(wanted.server).with_name("stele"))
    program = build(wanted.directory)
    with tempfile.TemporaryDirectory(prefix="stele-go-") as directory:
        reference, ours = (play(program, server, f"{directory}/{name}", wanted.scene)
                           for name, server in (("etcd", wanted.reference), ("stele", wanted.server)))
    print("".join(ours))
    differences = list(difflib.unified_diff(reference, ours, "etcd", "stele", n=2))
    print("".join(differences))
    print(f"{len(ours)} lines, {'different' if differences else 'the same'}")
    sys.exit(bool(differences) or ours[-1] != "ended with 0\n")


if __name__ == "__main__":
    main()
