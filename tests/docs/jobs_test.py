"""The README's examples of election, registration and configuration work as printed.
usage: --server STELED

Each line runs in bash, and only the port is replaced. A line that ends in & keeps running. The
next one is typed when its effect can be seen, as a reader would do."""

import pathlib
import re
import subprocess

from command_case import SERVER
from delivery_case import PATIENCE_S, DeliveryCase, main
from etcdctl_cluster import dying_with_parent, free_ports

README = (pathlib.Path(__file__).resolve().parents[2] / "README.md").read_text(encoding="utf-8")


class JobsTest(DeliveryCase):
    def type_block(self, word, has_started):
        """Runs the block that has the word, and returns its output."""
        (block,) = [each for each in re.findall(r"```sh\n(.*?)```", README, re.S) if word in each]
        self.environment["PATH"] = f"{SERVER.parent}:{self.environment['PATH']}"
        for line in block.replace("8000", str(free_ports(1)[0])).replace("\\\n", "").splitlines():
            command, _, comment = (part.strip() for part in line.partition(" # "))
            keeps_running = command.endswith("&")
            with open(self.directory / "log", "ab") as log:
                process = subprocess.Popen(
                    dying_with_parent(
                        ["bash", "-c", "exec " + command[:-1] if keeps_running else command]),
                    cwd=self.directory, env=self.environment, stdin=subprocess.DEVNULL, stdout=log,
                    stderr=log)
            self.addCleanup(process.wait, PATIENCE_S)
            self.addCleanup(process.terminate)
            if keeps_running:
                has_started()
            else:
                self.assertEqual(process.wait(3 * PATIENCE_S), int("exits with 1" in comment),
                                 self.read("log"))
        return self.read("log")

    def test_election(self):
        self.assertRegex(self.type_block("stele elect", lambda: self.wait_for("leading")),
                         r"scheduler +leads")

    def test_registration(self):
        output = self.type_block("stele service register",
                                 lambda: self.eventually(lambda: self.values("/skydns/")))
        self.assertRegex(output, r"web +127-0-0-1-\d+ +127\.0\.0\.1:")

    def test_configuration(self):
        output = self.type_block("--rollout", lambda: self.wait_for_replicas(1))
        self.assertIn("returning to revision 2", output)
        self.assertRegex(output, r"shop +\S+ +2 +healthy")


if __name__ == "__main__":
    main()
