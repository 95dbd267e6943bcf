"""LeaderObserver and LocalCopy follow a store that goes back in time. usage: --server STELED"""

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


if __name__ == "__main__":
    main()
