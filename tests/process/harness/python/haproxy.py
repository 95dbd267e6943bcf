"""The HAProxy of tools/references/unpack_engine, for tests that render its configuration."""

import pathlib
import shlex
import subprocess

from etcdctl_cluster import dying_with_parent

ENGINE = pathlib.Path(__file__).resolve().parents[4] / "build/engine/root"
HAPROXY = ENGINE / "usr/sbin/haproxy"
LIBRARIES = ":".join(map(str, [ENGINE / "usr/lib", *ENGINE.glob("usr/lib/*-linux-gnu")]))
COMMAND = ["env", f"LD_LIBRARY_PATH={LIBRARIES}", str(HAPROXY)]
# HAProxy ignores the signal while it reloads, so this repeats it until there is a new worker.
RELOAD = """test -s haproxy.pid || exit 0
pid=$(cat haproxy.pid)
newest() { awk '{ print $NF }' /proc/$pid/task/$pid/children; }
old=$(newest)
while [ "$(newest)" = "$old" ]; do kill -USR2 $pid && sleep 0.5 || exit; done"""
# For `stele render` in the same directory.
RENDER_FLAGS = ["--check", shlex.join(COMMAND) + ' -c -f "$1"', "--reload", RELOAD]


def start_haproxy(case, directory):
    """With haproxy.cfg of that directory, until the end of the test."""
    process = subprocess.Popen(
        dying_with_parent([*COMMAND, "-W", "-q", "-f", "haproxy.cfg", "-p", "haproxy.pid"]),
        cwd=directory)
    case.addCleanup(process.wait)
    case.addCleanup(process.terminate)
