"""A test case for commands that keep running."""

import json

from command_case import CommandCase, b64, main
from etcdctl_cluster import PATIENCE_S

__all__ = ["PATIENCE_S", "DeliveryCase", "main"]


class DeliveryCase(CommandCase):
    def follow(self, *words):
        """Starts the command in the test's directory, with its output in the file `log`."""
        with open(self.directory / "log", "ab") as log:
            process = self.start(*words, stdout=log, cwd=self.directory)
        self.addCleanup(process.wait, 3 * PATIENCE_S)
        self.addCleanup(process.terminate)
        return process

    def read(self, name):
        path = self.directory / name
        return path.read_text() if path.exists() else ""

    def wait_for(self, text, name="log"):
        try:
            self.eventually(lambda: text in self.read(name))
        except AssertionError:
            self.fail(f"no {text!r} in {name}: {self.read(name)}\n{self.read('log')}")

    def put_all(self, **values):
        """Writes keys under /c/ in one revision."""
        self.call("kv/txn", success=[
            {"request_put": {"key": b64(f"/c/{name}"), "value": b64(value)}}
            for name, value in values.items()])

    def wait_for_replicas(self, count):
        """Until so many replicas are healthy, and their rollout is at rest."""
        self.eventually(lambda: count == sum(
            replica["health"] == "healthy" and rollout["state"] != "rolling"
            for rollout in json.loads(self.stele("rollout", "status", "-wjson"))
            for replica in rollout["replicas"]))

    def start_store(self):
        self.cluster[0].start()
        self.eventually(lambda: self.run_stele("get", "k")[0] == 0)
