"""Observers and fencing tokens with a store that goes back in time. usage: --server STELED"""

import pathlib
import subprocess
import sys

from command_case import SERVER
from delivery_case import DeliveryCase, main
from etcdctl_cluster import dying_with_parent

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2]))
from relay import Relay  # noqa: E402


class RestoreTest(DeliveryCase):
    def write(self, value, later_writes):
        self.put("/c/leader", value)
        for _ in range(later_writes):
            self.put("other", "")

    def test_another_history_is_noticed_at_a_lower_and_at_a_higher_revision(self):
        relay = Relay(int(self.cluster[0].address.rsplit(":", 1)[1]))
        self.addCleanup(relay.close)
        endpoint = f"127.0.0.1:{relay.port}"
        self.write("first", 5)
        self.follow("elect", "-l", "/c", "--endpoints", endpoint)
        with open(self.directory / "copy", "wb") as output:
            copy = subprocess.Popen(dying_with_parent(
                [SERVER.parent / "stele_example_reloading_config", endpoint, "/c/"]), stdout=output)
        self.addCleanup(copy.wait)
        self.addCleanup(copy.kill)
        for name in "log", "copy":
            self.wait_for("first", name)
        for value, later_writes in ("lower", 0), ("higher", 10):
            relay.is_refused = lambda connection: True
            self.cluster[0].wipe()
            self.start_store()
            self.write(value, later_writes)
            relay.is_refused = lambda connection: False
            for name in "log", "copy":
                self.wait_for(value, name)

    def test_fencing_tokens_grow_through_restores_of_one_snapshot(self):
        (member,) = self.cluster
        self.stele("snapshot", "save", self.root / "snapshot")
        tokens = []
        for later_writes in 10, 5, 0:
            if tokens:
                member.wipe()
                self.stele("snapshot", "restore", self.root / "snapshot", f"--name={member.name}",
                           f"--data-dir={member.data_dir}",
                           f"--initial-cluster={member.initial_cluster}",
                           f"--initial-advertise-peer-urls={member.peer_url}")
                self.start_store()
            self.write("", later_writes)
            tokens += [int(self.stele("lock", "--ttl=60", "l", "printenv", "STELE_FENCING_TOKEN"))
                       for _ in range(2)]
            # etcd's clients fence with this revision.
            tokens.append(int(self.stele("lock", "--ttl=60", "l", "printenv", "ETCD_LOCK_REV")))
        self.assertEqual(tokens, sorted(set(tokens)))


if __name__ == "__main__":
    main()
