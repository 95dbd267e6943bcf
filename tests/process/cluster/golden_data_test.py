#!/usr/bin/env python3
"""Data directories that earlier programs left must open, with all that was in them.

    golden_data_test.py --server PATH [--write NAME [--etcd PATH | --promoted]]

Data of a format that is yet to come must be refused by its version, and stay as it is.

Each directory below golden_data/ has data.tar.xz, the data directory of a member alone, and
expected.json, what the commands in it printed then. --write makes a new one with this program (as
root: a small disk makes the log small); a new format of the log, the store or the boot record is a
reason to do so, and the old ones stay. With --etcd, the member begins as that etcd and is imported.
With --promoted, it begins as the follower of another member.
"""

import argparse
import base64
import json
import os
import pathlib
import shutil
import struct
import subprocess
import tempfile
import urllib.request

from etcdctl_cluster import PATIENCE_S, free_ports
from member_process import MemberProcess

GOLDEN = pathlib.Path(__file__).parent / "golden_data"
ROOT = "root:secret"
# Of the headers, and of what goes on with time.
CHANGING = {"header", "raft_term", "ttl"}


class Member(MemberProcess):
    def __init__(self, binary, directory, etcd=None, flags=()):
        self.client, peer = (f"http://127.0.0.1:{port}" for port in free_ports(2))
        self.stele = pathlib.Path(binary).parent / "stele"
        super().__init__(f"{directory}.log")
        command = [etcd or binary, "--name=golden", f"--data-dir={directory}",
                   f"--listen-client-urls={self.client}", f"--advertise-client-urls={self.client}",
                   f"--listen-peer-urls={peer}", "--bcrypt-cost=4", *flags,
                   *([] if etcd else ["--disk-reserve-bytes=0", "--import-etcd-data"])]
        self.launch(command).ready()

    def run(self, *words, user=ROOT):
        environment = {k: v for k, v in os.environ.items()
                       if not k.startswith(("ETCDCTL_", "STELE_"))}
        who = [f"--user={user}"] if user else []
        done = subprocess.run([self.stele, f"--endpoints={self.client}", *who, *words],
                              capture_output=True, env=environment, timeout=PATIENCE_S, check=False)
        assert done.returncode == 0, (words, done.stderr)
        return done.stdout.decode()

    def call(self, path, request, user=ROOT):
        """Through the JSON gateway."""
        headers = {}
        if user:
            login = dict(zip(("name", "password"), user.split(":")))
            headers["Authorization"] = self.call("auth/authenticate", login, None)["token"]
        posted = urllib.request.Request(f"{self.client}/v3/{path}", json.dumps(request).encode(), headers)
        with urllib.request.urlopen(posted, timeout=PATIENCE_S) as response:
            return json.load(response)

    kill = MemberProcess.end


def lasting(answer):
    """An answer without what changes from life to life."""
    if isinstance(answer, dict):
        return {k: lasting(v) for k, v in answer.items() if k not in CHANGING}
    return [lasting(each) for each in answer] if isinstance(answer, list) else answer


def ask(member, question):
    if "call" in question:
        return lasting(member.call(question["call"], question["request"]))
    flags = ["--show-secrets"] if question["words"][0] == "history" else []
    return lasting(json.loads(member.run(*question["words"], *flags, "-w", "json",
                                         user=question.get("user", ROOT))))


def fill(member, first):
    """History in both lives of the member; a compaction, a lease, users, roles in the first."""
    life, user = ("one", None) if first else ("two", ROOT)
    for i in range(30):
        member.run("put", f"key/{i % 10}", f"value {i} of life {life}", user=user)
    member.run("del", "key/3", user=user)
    large = {"key": "bGFyZ2U=", "value": base64.b64encode(f"life {life} ".encode() * 80).decode()}
    member.call("kv/txn", {"success": [{"request_put": large}]}, user)  # compressed in the log
    add_message_and_setting(member, life, user)
    if not first:
        return
    lease = member.run("lease", "grant", "3000000000", user=None).split()[1]
    member.run("put", f"--lease={lease}", "leased", "while it lasts", user=None)
    member.run("compaction", "15", user=None)
    gone = member.run("member", "add", "gone", "--learner", "--peer-urls=http://127.0.0.1:1",
                      user=None).split()[1]
    member.run("member", "remove", gone, user=None)
    for name in "root", "alice":
        member.run("user", "add", f"{name}:secret", user=None)
    member.run("role", "add", "reader", user=None)
    member.run("role", "grant-permission", "reader", "read", "key/1", "key/5", user=None)
    member.run("user", "grant-role", "root", "root", user=None)
    member.run("user", "grant-role", "alice", "reader", user=None)
    member.run("auth", "enable", user=None)


def add_message_and_setting(member, life, user):
    """Enough keys that the last ones share the first one's message."""
    with tempfile.NamedTemporaryFile("w") as keys:
        json.dump({f"{i:02}": i for i in range(66)}, keys)
        keys.flush()
        member.run("apply", "-f", keys.name, f"--prefix={life}/", "-m", f"why in life {life}", user=user)
    name = base64.b64encode(f"golden/{life}".encode()).decode()
    member.call("stele/change-setting", {"name": name, "value": name}, user)


def questions(member):
    revision = json.loads(member.run("get", "none", "-w", "json"))["header"]["revision"]
    lease = f"{json.loads(member.run('lease', 'list', '-w', 'json'))['leases'][0]['id']:x}"
    return [
        {"words": ["get", "--prefix", ""]},
        {"words": ["get", "--prefix", "", "--rev=20"]},
        {"words": ["get", "--prefix", "", f"--rev={revision - 10}"]},
        {"words": ["get", "key/1", "key/5"], "user": "alice:secret"},
        {"words": ["history", "key/1", "--limit=1"]},
        {"words": ["history", "leased"]},
        *({"words": ["history", key]} for key in ("one/00", "one/65", "two/65")),
        {"call": "stele/settings", "request": {"prefix": base64.b64encode(b"golden/").decode()}},
        {"words": ["lease", "timetolive", lease, "--keys"]},
        {"words": ["user", "get", "alice"]},
        {"words": ["role", "get", "reader"]},
        {"words": ["endpoint", "hashkv", f"--rev={revision}"]},
    ]


def without_endpoint(answer):
    """The address of the member is another one in every run."""
    if isinstance(answer, list):
        return [{k: v for k, v in each.items() if k != "Endpoint"} for each in answer]
    return answer


def promoted_follower(binary, directory):
    with tempfile.TemporaryDirectory(prefix="stele-golden-") as work:
        source = Member(binary, f"{work}/source")
        fill(source, first=True)
        pathlib.Path(work, "password").write_text("secret")
        member = Member(binary, directory, flags=[f"--follow={source.client}", "--follow-user=root",
                                                  f"--follow-password-file={work}/password"])
        member.run("put", "key/forwarded", "to the source")
        member.run("follow", "promote", "--ignore-clients")
        source.stop()
    return member


def write(binary, name, etcd, is_promoted):
    """The first life ends in order, the second is cut off: the log has what the store lacks."""
    disk = pathlib.Path(tempfile.mkdtemp(prefix="stele-golden-"))
    size = "size=256m" if etcd else "size=64m"
    subprocess.run(["mount", "-t", "tmpfs", "-o", size, "golden", disk], check=True)
    try:
        if is_promoted:
            member = promoted_follower(binary, disk / "data")
        else:
            member = Member(binary, disk / "data", etcd)
            fill(member, first=True)
        member.stop()
        member = Member(binary, disk / "data")
        fill(member, first=False)
        asked = questions(member) + [{"words": ["follow", "status"]}] * is_promoted
        for question in asked:
            question["answer"] = without_endpoint(ask(member, question))
        member.kill()
        target = GOLDEN / name
        target.mkdir(parents=True, exist_ok=True)
        subprocess.run(["tar", "--sparse", "--numeric-owner", "--owner=0", "--group=0", "--xz",
                        "--exclude=LOG*", "-cf", target / "data.tar.xz", "-C", disk / "data", "."],
                       check=True)
        (target / "expected.json").write_text(json.dumps(asked, indent=1) + "\n")
    finally:
        subprocess.run(["umount", disk], check=True)
        disk.rmdir()


def unpack(golden):
    directory = pathlib.Path(tempfile.mkdtemp(prefix="stele-golden-"))
    (directory / "data").mkdir(mode=0o700)
    subprocess.run(["tar", "--no-same-owner", "-xf", golden / "data.tar.xz", "-C",
                    directory / "data"], check=True)
    return directory


def check(binary, golden):
    directory = unpack(golden)
    member = Member(binary, directory / "data")
    for question in json.loads((golden / "expected.json").read_text()):
        answer = without_endpoint(ask(member, question))
        assert answer == question["answer"], (golden.name, question, answer)
    member.run("put", "key/new", "and it goes on")
    member.stop()
    shutil.rmtree(directory)
    print(f"{golden.name}: ok")


def crc32c(data):
    crc = 0xffffffff
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82f63b78 if crc & 1 else 0)
    return crc ^ 0xffffffff


def later_log(log):
    """The preamble of every format of the log has its version and a checksum."""
    preamble = log[:8] + struct.pack("<I", 7)
    return preamble + struct.pack("<I", crc32c(preamble)) + log[16:]


def later_boot_record(_record):
    line, rest = b"stele boot record 7\n", b"whatever it will be"
    return line + f"{crc32c(line + rest):08x}".encode() + rest


def check_later_formats(binary, golden):
    for name, later in ("wal/00000001.wal", later_log), ("boot", later_boot_record):
        directory = unpack(golden)
        file = directory / "data/member" / name
        file.write_bytes(later(file.read_bytes()))
        before = file.read_bytes()
        done = subprocess.run([binary, "--name=golden", f"--data-dir={directory}/data"],
                              capture_output=True, timeout=PATIENCE_S, check=False)
        said = done.stderr.decode().splitlines()[-1]
        assert done.returncode == 1 and said.startswith("steled: "), done
        assert "has format version 7; this program knows only version 1" in said, said
        assert file.read_bytes() == before, f"{name} was changed"
        shutil.rmtree(directory)
    print("later formats: ok")


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--server", required=True)
    parser.add_argument("--write", metavar="NAME")
    parser.add_argument("--etcd")
    parser.add_argument("--promoted", action="store_true")
    arguments = parser.parse_args()
    if arguments.write:
        write(arguments.server, arguments.write, arguments.etcd, arguments.promoted)
    directories = sorted(GOLDEN.iterdir())
    assert directories, "there is no golden data"
    for golden in directories:
        check(arguments.server, golden)
    check_later_formats(arguments.server, directories[-1])


if __name__ == "__main__":
    main()
