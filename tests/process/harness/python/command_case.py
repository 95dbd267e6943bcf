"""A test case with a cluster of its own, the command line, and the JSON gateway."""

import base64
import json
import os
import pathlib
import subprocess
import sys
import unittest
import urllib.request

from etcdctl_cluster import PATIENCE_S, dying_with_parent
from members import MembersTest
from waiting import eventually

SERVER = pathlib.Path(sys.argv[sys.argv.index("--server") + 1])


def b64(data):
    return base64.b64encode(data.encode() if isinstance(data, str) else data).decode()


def under(prefix):
    return {"key": b64(prefix), "range_end": b64(prefix[:-1] + chr(ord(prefix[-1]) + 1))}


class CommandCase(MembersTest):
    members = 1
    binary = SERVER
    flags = ("--bcrypt-cost=4",)

    def setUp(self):
        super().setUp()
        self.directory = self.root
        self.cluster = self.bootstrap(self.members, self.flags, self.binary)
        self.environment = {name: value for name, value in os.environ.items()
                            if not name.startswith(("ETCDCTL_", "STELE_", "VISUAL"))
                            and name != "CI"}
        self.environment.update(STELE_ENDPOINTS=self.cluster[0].address, TZ="UTC",
                                STELE_COMMAND_TIMEOUT=f"{PATIENCE_S}s", TMPDIR=str(self.root))

    def start(self, *words, **options):
        options = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, **options}
        process = subprocess.Popen(
            dying_with_parent([SERVER.parent / "stele", *map(str, words)]),
            stderr=subprocess.STDOUT, env=self.environment, **options)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def run_stele(self, *words):
        """The exit code, and both outputs together."""
        process = self.start(*words)
        output = process.communicate(timeout=3 * PATIENCE_S)[0].decode()
        return process.returncode, output

    def stele(self, *words, code=0):
        found, output = self.run_stele(*words)
        self.assertEqual(found, code, output)
        return output

    def call(self, path, **request):
        url = f"http://{self.cluster[0].address}/v3/{path}"
        with urllib.request.urlopen(url, json.dumps(request).encode(), PATIENCE_S) as response:
            return json.load(response)

    def put(self, key, value, **more):
        """Returns the revision."""
        response = self.call("kv/put", key=b64(key), value=b64(value), **more)
        return int(response["header"]["revision"])

    def values(self, prefix):
        return {base64.b64decode(kv["key"]): base64.b64decode(kv.get("value", ""))
                for kv in self.call("kv/range", **under(prefix)).get("kvs", ())}

    def revision(self):
        return int(self.call("kv/range", key=b64("none"))["header"]["revision"])

    def eventually(self, fact):
        return eventually(fact, limit=2 * PATIENCE_S, pause=0.1)


def main():
    unittest.main(argv=sys.argv[:1], verbosity=2)
