"""The settings that the tests in Python share, and the environment of etcdctl."""

import os

from member_process import PATIENCE_S, READY, dying_with_parent  # noqa: F401
from reserved_ports import free_ports  # noqa: F401

SANITIZED = "STELE_SANITIZED" in os.environ  # memory use and speed then mean nothing
JUDGES_SPEED = "STELE_JUDGES_SPEED" in os.environ  # the test has the machine to itself
IS_BENCHMARK = "STELE_BENCHMARK" in os.environ  # ./dev bench limits runs the test


def etcdctl_environment(endpoints):
    """The environment of an etcdctl that is to talk to `endpoints`, a list; empty for none."""
    environment = {k: v for k, v in os.environ.items() if not k.startswith("ETCDCTL_")}
    environment["ETCDCTL_API"] = "3"
    if endpoints:
        environment["ETCDCTL_ENDPOINTS"] = ",".join(endpoints)
    return environment
