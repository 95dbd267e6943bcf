"""Namespaces for the tests that use etcd's ports, mount file systems or run containers."""

import os
import subprocess
import sys

# The shell stays as process 1, and collects the processes that lose their parent.
_SETUP = 'ip link set lo up && mount -t tmpfs tmpfs /run && mount -t tmpfs tmpfs /dev/shm && "$@"'


def require_root():
    if os.geteuid() != 0:
        print("skipped: needs root")
        sys.exit(77)


def run_isolated(*arguments):
    """Runs this script again with these arguments and only a loopback interface. Returns its exit
    code. All its mounts and processes end with it."""
    return subprocess.run(
        ["unshare", "--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc",
         "sh", "-c", f"{_SETUP}; exit $?", "sh", sys.executable, "-B", sys.argv[0], *arguments],
        check=False).returncode
