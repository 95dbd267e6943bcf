"""The service unit allows every resource control system call that steled makes."""

import pathlib
import re
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
# The @resources group of systemd, which the unit denies as a whole, by the name used in C++.
RESOURCE_CALLS = {name: name for name in (
    "ioprio_set", "mbind", "migrate_pages", "move_pages", "sched_setaffinity", "sched_setattr",
    "sched_setparam", "sched_setscheduler", "set_mempolicy", "setpriority")} | {
    "pthread_setaffinity_np": "sched_setaffinity", "pthread_setschedparam": "sched_setscheduler"}


class SystemCallsTest(unittest.TestCase):
    def test_resource_calls_are_allowed_after_their_group_is_denied(self):
        code = "".join(file.read_text() for part in ("server", "storage")
                       for file in (SOURCE / "src" / part).rglob("*.cc"))
        used = {call for name, call in RESOURCE_CALLS.items()
                if re.search(rf"\bSYS_{name}\b|\b{name}\(", code)}
        self.assertIn("setpriority", used)
        unit = (SOURCE / "debian/stele-server.stele.service").read_text()
        filters = re.findall(r"^SystemCallFilter=([^~].*)", unit.rsplit("@resources", 1)[1], re.M)
        self.assertEqual(used - set(" ".join(filters).split()), set())

    def test_owners_are_changed_only_through_the_function_that_avoids_it(self):
        """The unit denies the group @chown, as a part of @privileged."""
        callers = [file.name for part in ("base", "server", "storage")
                   for file in (SOURCE / "src" / part).rglob("*.cc")
                   if re.search(r"\b[fl]?chown(at)?\(", file.read_text())]
        self.assertEqual(callers, ["file_replacement.cc"])


if __name__ == "__main__":
    unittest.main()
