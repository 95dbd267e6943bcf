"""A real agent and store with a fake engine: other engines' behaviour, logs and TLS files."""

import json
import pathlib
import shutil
import socket
import ssl
import signal
import subprocess
import sys
import time

from etcdctl_cluster import dying_with_parent, free_ports
from fake_engine import NO_TIME, FakeEngine
from tls_certificates import Authority
from waiting import eventually

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "process/drop_in"))

from drop_in_case import TIMEOUT_S, DropInTest, clean_environment, main  # noqa: E402


class AgentCase(DropInTest):
    def setUp(self):
        super().setUp()
        self.engine = FakeEngine(self.root / "engine")
        self.addCleanup(self.engine.server_close)
        self.addCleanup(self.engine.shutdown)
        (self.port,) = free_ports(1)
        self.store_flags = None

    def start(self, program, *words, **streams):
        process = subprocess.Popen(
            dying_with_parent([self.stele.parent / program, *self.store_flags, *words]),
            cwd=self.root, env=clean_environment(), **streams)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def start_agent(self, *flags):
        self.store_flags = self.store_flags or [f"--endpoints={self.serving().url}"]
        with open(self.root / "agent.log", "wb") as log:
            self.start("stele-agent", "--name=h1", "--address=127.0.0.1", "--state-dir=agent",
                       f"--engine=unix://{self.root}/engine", "--dns-listen=off",
                       f"--http-listen=127.0.0.1:{self.port}", *flags, stderr=log)

    def fleet(self, *words):
        return self.cli(*self.store_flags, "fleet", *words)

    def agent_log(self):
        return (self.root / "agent.log").read_text()

    def wait_until(self, condition, limit=TIMEOUT_S):
        eventually(condition, self.agent_log, limit)

    def run_job(self, *flags):
        self.fleet("run", "job", "--image=app", "--detach", *flags)
        self.wait_until(lambda: "started job-" in self.agent_log())

    def wait_for_state(self, state):
        self.wait_until(lambda: [state] == [
            each["state"] for each in
            json.loads(self.fleet("ps", "job", "-w", "json"))["jobs"][0]["instances"]])


class EnginesTest(AgentCase):
    def test_an_engine_that_refuses_the_preferred_api_also_after_an_upgrade(self):
        self.engine.oldest_api = 44
        self.start_agent()
        self.run_job()
        self.engine.oldest_api = 50
        self.engine.end_container(1, "2026-01-01T00:00:05Z")
        self.engine.events.put(b"{}\n")
        self.wait_until(lambda: self.engine.starts == 2)

    def test_a_container_that_a_power_failure_ended_has_not_succeeded(self):
        self.start_agent()
        self.run_job("--restart=on-failure")
        self.engine.end_container(0, NO_TIME)
        self.engine.events.put(b"{}\n")
        self.wait_until(lambda: self.engine.starts == 2)
        self.assertIn("exited with code 255", self.agent_log())

    def test_an_exit_that_is_announced_before_it_is_listed(self):
        self.start_agent()
        self.run_job()
        self.wait_for_state("ready")
        listings = self.engine.listings
        self.engine.events.put(b"{}\n")
        self.wait_until(lambda: self.engine.listings > listings)
        self.engine.end_container(1, "2026-01-01T00:00:05Z")
        # The next periodic listing is 10 s away.
        self.wait_until(lambda: "exited with code 1" in self.agent_log(), limit=7)

    def test_a_read_that_meets_the_removal_of_a_container_is_repeated(self):
        self.start_agent()
        self.run_job()
        self.wait_for_state("ready")
        self.engine.log_lines = [b"last words\n"]
        self.engine.races_with_removal = True
        self.engine.end_container(1, "2026-01-01T00:00:05Z")
        self.assertIn("last words", self.fleet("logs", "job"))
        self.assertFalse(self.engine.races_with_removal)

    def test_a_listing_that_meets_the_exit_of_a_container_is_repeated(self):
        self.start_agent()
        self.run_job()
        self.wait_for_state("ready")
        self.engine.log_lines = [b"last words\n"]
        self.engine.races_with_exit = True
        self.assertIn("last words", self.fleet("logs", "job"))
        self.assertFalse(self.engine.races_with_exit)

    def test_no_health_command_starts_while_the_last_one_hangs(self):
        self.engine.is_command_running = True
        self.start_agent()
        self.run_job("--health-cmd=check")
        self.wait_until(lambda: "is still running" in self.fleet("ps", "job"))
        self.assertEqual(self.engine.commands, 1)
        self.engine.is_command_running = False
        self.wait_for_state("ready")
        self.assertEqual(self.engine.commands, 2)

    def test_logs_wait_for_a_reader_that_pauses(self):
        self.engine.log_lines = [b"a" * 9999 + b"\n"] * 3000
        self.start_agent()
        self.run_job()
        self.wait_for_state("ready")
        reader = self.start("stele", "fleet", "logs", "job", stdout=subprocess.PIPE)
        reader.stdout.peek()
        time.sleep(12)  # httplib gives up after two writes of 5 s
        self.assertEqual(reader.communicate(timeout=TIMEOUT_S)[0].count(b"\n"), 3000)
        self.assertEqual(reader.returncode, 0)
        leaver = self.start("stele", "fleet", "logs", "-f", "job", stdout=subprocess.PIPE)
        leaver.stdout.close()
        self.assertEqual(leaver.wait(TIMEOUT_S), -signal.SIGPIPE)


class TlsFilesTest(AgentCase):
    def install(self, **sources):
        for name, source in sources.items():
            shutil.copyfile(source, self.root / name)

    def presented_certificate(self):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with context.wrap_socket(socket.create_connection(("127.0.0.1", self.port))) as connection:
            return ssl.DER_cert_to_PEM_cert(connection.getpeercert(binary_form=True))

    def test_the_agent_reconnects_with_renewed_files(self):
        member = self.daemon()
        member.url = f"https://{member.address}"

        def restart_store(authority):
            own = authority.issue("member", "member")
            member.kill()
            member.start(cert_file=own.certificate, key_file=own.key,
                         trusted_ca_file=authority.certificate).wait_for_log()

        def expect_contact(authority, job):
            pair = authority.issue(job, "operator")
            self.cli(f"--endpoints={member.url}", f"--cacert={authority.certificate}",
                     f"--cert={pair.certificate}", f"--key={pair.key}", "put",
                     f"/stele/fleet/hosts/h1/instances/{job}", "malformed")
            self.wait_until(lambda: f"instances/{job}" in self.agent_log())

        old, new = Authority(self.root, "old"), Authority(self.root, "new")
        first, second = old.issue("agent", "agent"), new.issue("agent", "agent")
        self.install(trusted=old.certificate, cert=first.certificate, key=first.key)
        self.store_flags = [f"--endpoints={member.url}", "--cacert=trusted", "--cert=cert",
                            "--key=key"]
        restart_store(old)
        self.start_agent()
        expect_contact(old, "at-first")

        self.install(trusted="/dev/null", cert=second.certificate)
        restart_store(old)
        expect_contact(old, "half-written")

        self.install(trusted=new.certificate, key=second.key)
        restart_store(new)
        expect_contact(new, "renewed")

    def test_the_http_certificate_is_renewed_and_verified_like_a_members(self):
        authority = Authority(self.root, "ca")
        good = authority.issue("good", "h1")
        bad = authority.issue("bad", "127.0.0.1", names="DNS:other.test")
        self.install(cert=good.certificate, key=good.key)
        self.engine.log_lines = [b"hello\n"]
        self.start_agent("--http-cert=cert", "--http-key=key")
        self.run_job()
        self.wait_for_state("ready")
        logs = [*self.store_flags, f"--cacert={authority.certificate}", "fleet", "logs", "job"]

        self.install(cert=bad.certificate)
        for _ in range(2):
            self.assertIn("| hello", self.cli(*logs))
        self.assertEqual(self.agent_log().count("the previous TLS files stay in use"), 1)

        self.install(key=bad.key)
        self.assertEqual(self.presented_certificate(), pathlib.Path(bad.certificate).read_text())
        self.assertIn("the common name does not count", self.cli_error(*logs))
        self.assertIn("| hello", self.cli(*logs, "--insecure-skip-tls-verify"))


if __name__ == "__main__":
    main()
