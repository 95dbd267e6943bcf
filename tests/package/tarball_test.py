"""The tarball in minimal roots of Debian 12 and 13, and in a root with only busybox.

usage: tarball_test.py BUILD_DIR|TARBALL [unittest arguments]
"""

import contextlib
import os
import pathlib
import shutil
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import unittest

SOURCE = pathlib.Path(__file__).resolve().parents[2]
sys.path[:0] = [str(SOURCE / "tests/process/harness/python"), str(SOURCE / "tools/lab")]

from fleet_lab import ENGINE_ROOT, wait_until  # noqa: E402
from isolation import require_root, run_isolated  # noqa: E402
from round_trip import check_kept, check_round_trip, run, started  # noqa: E402
from storages import MockS3  # noqa: E402
from tls_certificates import Authority  # noqa: E402

DEBIAN_ROOTS = {release: SOURCE / f"build/packages/minimal-{release}.tar"
                for release in ("bookworm", "trixie")}
# The first name is only in /etc/hosts, and the second only in DNS.
MEMBERS = {"in-hosts.test": "127.0.0.2", "in-dns.test": "127.0.0.3"}
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}


def make_debian_root(release, tar):
    if not tar.exists():
        tar.parent.mkdir(parents=True, exist_ok=True)
        fresh = tar.with_suffix(".new")
        run("mmdebstrap", "--mode=root", "--variant=essential", "--format=tar", release, fresh)
        fresh.rename(tar)


def serve_dns(server):
    while True:
        query, client = server.recvfrom(512)
        question = query[12:query.index(0, 12) + 5]
        is_known = question.startswith(b"\x06in-dns\x04test\0")
        has_answer = is_known and question.endswith(b"\0\1\0\1")  # type A, class IN
        no_such_name = 3
        flags = 0x8580 if is_known else 0x8580 | no_such_name
        response = query[:2] + struct.pack(">5H", flags, 1, has_answer, 0, 0) + question
        if has_answer:
            response += struct.pack(">3HIH", 0xC00C, 1, 1, 0, 4)
            response += socket.inet_aton(MEMBERS["in-dns.test"])
        server.sendto(response, client)


class TarballTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        [cls.tarball] = SCRATCH.glob("*.tar.gz")
        cls.name = cls.tarball.name.removesuffix(".tar.gz")
        run("tar", "-xf", cls.tarball, "-C", SCRATCH)
        cls.files = SCRATCH / cls.name
        server = socket.socket(type=socket.SOCK_DGRAM)
        server.bind(("127.0.0.1", 53))
        threading.Thread(target=serve_dns, args=[server], daemon=True).start()

    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp(dir=SCRATCH))
        run("mount", "-t", "tmpfs", "-o", "mode=755", "root", self.root)
        self.addCleanup(run, "umount", "--recursive", self.root)
        self.enter = ["chroot", "--userspec=1234:1234", self.root]

    def install(self):
        for directory in "usr/local/bin", "etc", "proc", "data":
            (self.root / directory).mkdir(parents=True, exist_ok=True)
        os.chown(self.root / "data", 1234, 1234)
        run("mount", "-t", "proc", "proc", self.root / "proc")
        run("tar", "-xf", self.tarball, "-C", self.root / "usr/local/bin", "--strip-components=1",
            f"{self.name}/etcd", f"{self.name}/etcdctl")
        (self.root / "etc/hosts").write_text(f"{MEMBERS['in-hosts.test']} in-hosts.test\n")
        (self.root / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
        # In Debian, `compat` is a plugin of the root's own glibc, which must not be loaded.
        (self.root / "etc/nsswitch.conf").write_text("hosts: compat files dns\n")

    def client(self, *names):
        endpoints = ",".join(f"{name}:2379" for name in names)
        return [*self.enter, "etcdctl", f"--endpoints={endpoints}", "--command-timeout=60s"]

    def is_healthy(self):
        return subprocess.run([*self.client(*MEMBERS), "endpoint", "health"], env=ENVIRONMENT,
                              capture_output=True, timeout=120, check=False).returncode == 0

    @contextlib.contextmanager
    def cluster(self):
        """Two members, so that there is a quorum only if they find each other by name."""
        members = ",".join(f"{name}=https://{name}:2380" for name in MEMBERS)
        with contextlib.ExitStack() as stack:
            servers = [stack.enter_context(started(
                *self.enter, "etcd", f"--name={name}", f"--data-dir=/data/{name}",
                f"--listen-client-urls=http://{address}:2379", "--peer-auto-tls",
                f"--advertise-client-urls=http://{name}:2379", "--log-level=error",
                f"--listen-peer-urls=https://{address}:2380", f"--initial-cluster={members}",
                f"--initial-advertise-peer-urls=https://{name}:2380", env=ENVIRONMENT))
                for name, address in MEMBERS.items()]
            wait_until("both members are healthy", lambda: self.is_healthy() or any(
                server.poll() is not None for server in servers))
            yield servers

    def check_in_root(self):
        self.install()
        with self.cluster() as servers:
            for name in MEMBERS:
                check_round_trip(*self.client(name), env=ENVIRONMENT)
            for server in servers:
                self.assertNotIn(".so", pathlib.Path(f"/proc/{server.pid}/maps").read_text())
        with self.cluster():
            check_kept(*self.client(*MEMBERS), env=ENVIRONMENT)

    def test_debian_12(self):
        run("tar", "-xf", DEBIAN_ROOTS["bookworm"], "-C", self.root)
        self.check_in_root()

    def test_debian_13(self):
        run("tar", "-xf", DEBIAN_ROOTS["trixie"], "-C", self.root)
        self.check_in_root()

    def test_busybox(self):
        (self.root / "bin").mkdir()
        shutil.copy(ENGINE_ROOT / "bin/busybox", self.root / "bin")
        self.check_in_root()

    def test_text_needs_no_locale(self):
        self.install()
        with self.cluster():
            run(*self.client(*MEMBERS), "put", "k", "Zürich", env=ENVIRONMENT)
            self.assertIn('"Zürich"', run(*self.client(*MEMBERS), "get", "k", "-w", "fields",
                                          env=ENVIRONMENT))

    def test_backup_to_a_bucket_over_tls(self):
        self.install()
        authority = Authority(self.root, "ca")
        bucket = MockS3(self.root, tls_pair=authority.issue("s3", "s3"))
        self.addCleanup(bucket.close)
        shutil.copy(authority.certificate, self.root / "s3.crt")
        archive = [bucket.url, bucket.flags[0], "--s3-credentials-file=/credentials",
                   "--s3-ca-file=/s3.crt"]
        with self.cluster():
            check_round_trip(*self.client(*MEMBERS), env=ENVIRONMENT)
            run(*self.client(*MEMBERS), "backup", "enable", *archive, "--unencrypted",
                env=ENVIRONMENT)
        run(*self.enter, "etcdctl", "snapshot", "restore", *archive, "--data-dir=/data/restored",
            env=ENVIRONMENT)
        (self.root / "etc/hosts").write_text("127.0.0.1 localhost\n")
        with started(*self.enter, "etcd", "--data-dir=/data/restored", "--log-level=error",
                     env=ENVIRONMENT):
            check_kept(*self.client("127.0.0.1"), "--dial-timeout=60s", env=ENVIRONMENT)

    def test_checksum(self):
        run("sha256sum", "--check", "--strict", f"{self.tarball.name}.sha256", cwd=SCRATCH)

    def test_names_and_version(self):
        version = self.name.split("-")[1]
        self.assertIn(f"steled Version: {version}\n", run(self.files / "steled", "--version"))
        self.assertIn(f"stele version: {version}\n", run(self.files / "stele", "version"))
        self.assertRegex(run(self.files / "etcd", "--version"), "^etcd Version: 3")
        for name in "etcdctl", "etcdutl":
            self.assertRegex(run(self.files / name, "version"), f"^{name} version: 3")

    def test_licenses(self):
        self.assertIn("Apache License", (self.files / "LICENSE").read_text())
        for package in "libc6-dev", "librocksdb-dev", "libssl-dev", "libgrpc-dev", "libisal-dev":
            self.assertIn("Copyright", (self.files / f"licenses/{package}.txt").read_text())
            self.assertIn(f"{package} ", (self.files / "licenses/VERSIONS").read_text())

    def test_the_server_allocates_with_jemalloc(self):
        done = subprocess.run([self.files / "steled", "--version"], capture_output=True, text=True,
                              env={"MALLOC_CONF": "stats_print:true"}, timeout=60, check=True)
        self.assertIn("opt.dirty_decay_ms: 1000", done.stderr)


if __name__ == "__main__":
    if sys.argv[1] == "--inside":
        SCRATCH = pathlib.Path(sys.argv[2])
        unittest.main(argv=[sys.argv[0], "-v", *sys.argv[3:]])
    require_root()
    for release, tar in DEBIAN_ROOTS.items():
        make_debian_root(release, tar)
    with tempfile.TemporaryDirectory(prefix="stele-tarball-") as scratch:
        if os.path.isfile(sys.argv[1]):
            run("cp", sys.argv[1], f"{sys.argv[1]}.sha256", scratch)
        else:
            run(SOURCE / "tools/release/make_tarball", sys.argv[1], scratch)
        sys.exit(run_isolated("--inside", scratch, *sys.argv[2:]))
