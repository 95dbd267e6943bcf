"""The cluster tests its archive, replaces what is damaged, and works with a company's bucket.

usage: proof_test.py --server STELED [TEST...]
"""

import http.server
import json
import os
import re
import sys
import threading
import unittest
import unittest.mock
import urllib.parse

from archive_case import UNPROTECTED, ArchiveCase, flip_a_bit, put
from etcdctl_cluster import free_ports
from storages import ACCESS_KEY, SECRET_KEY, Directory, MockS3, S3SigV4Auth
from tls_certificates import Authority


class ProofTest(ArchiveCase):
    def test_the_schedule_finds_and_replaces_each_kind_of_object(self):
        (member,) = self.bootstrap(1)
        put(member, "large", os.urandom(50_000).hex())
        self.enable(member, "--verify-every=1s")
        for part in "chunks", "log", "checkpoints":
            self.put_archived(member, "k", part)
            paths = self.storage.objects(part)
            path = max(paths, key=os.path.getsize) if part == "chunks" else paths[-1]
            flip_a_bit(path)
            member.wait_for_log(f"{path.name} is damaged")
            revision = put(member, "after", part)
            member.wait_until("proved a restore", lambda at=revision: self.status(member).get(
                "proven_revision", 0) >= at)
            self.assertEqual(self.archived_value("k"), part)
        self.assertIn("Restore last proven", self.ask_ok(member, "backup", "now").stdout)

    def test_a_checkpoint_that_a_new_leader_finds_damaged_is_reported(self):
        (member,) = self.bootstrap(1)
        self.enable(member, "--verify-every=1s")
        self.put_archived(member, "k", "v")
        member.stop()
        path = self.storage.objects("checkpoints")[-1]
        flip_a_bit(path)
        member.start()
        member.wait_for_log(f"{path.name} is damaged")

    def test_a_follower_with_another_key_is_reported_everywhere(self):
        members = self.prepare(2)
        for member in members:
            home = self.root / f"{member.name}-home"
            home.mkdir()
            (home / "key").write_text("k" * 32)
            member.wrap = lambda words, home=home: ["env", "-C", home, *words]
            member.start()
        for member in members:
            member.count("nothing")
        follower, leader = sorted(members, key=lambda each: each.leads())
        self.enable(leader, "--key-file=/proc/self/cwd/key")
        self.new_key(f"{follower.name}-home/key")
        self.await_problem(leader, f"{follower.name}: cannot use the backup")
        self.assertEqual(self.ask(leader, "backup", "status").returncode, 1)
        self.assertIn("does not hold the key", self.ask(leader, "status").stdout)
        self.assertEqual(follower.metric("stele_backup_problems"), 1)

    def test_the_status_names_a_member_that_it_could_not_ask(self):
        members = self.prepare(2)
        members[0].start()
        members[1].start(f"--advertise-client-urls=http://127.0.0.1:{free_ports(1)[0]}")
        for member in members:
            member.count("nothing")
        self.run_ok(f"--endpoints={members[0].address},{members[1].address}", "backup", "enable",
                    self.use(Directory(self.root)).url, *UNPROTECTED)
        unchecked = f"{members[1].name} was not checked"
        self.assertIn(unchecked, self.ask(members[0], "backup", "status").stderr)
        self.assertNotIn("not checked", self.ask(members[1], "backup", "status").stderr)


class BucketTest(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.s3 = self.use(MockS3(self.root))
        (self.member,) = self.bootstrap(1)

    def objects(self, part):
        return sorted(name for name in list(self.s3.objects) if f"/{part}/" in name)

    def test_a_bucket_that_neither_deletes_nor_overwrites(self):
        self.enable(self.member, "--keep=1s")
        self.s3.rule = lambda method, key, _: (403, "AccessDenied") if method == "DELETE" or (
            method == "PUT" and key in self.s3.objects) else None
        put(self.member, "large", os.urandom(50_000).hex())
        self.member.wait_until("reported that", lambda: put(self.member, "k", "v") and any(
            "does not expire" in each for each in self.status(self.member).get("problems", [])))
        self.member.wait_until("kept too much", lambda: put(self.member, "k", "v") and (
            "would remove" in self.at_url("prune", "--keep=1s").stdout))
        self.assertIn("refuses to delete", self.enable(self.member).stderr)
        self.ask_ok(self.member, "backup", "now")
        first = self.status(self.member)["archive_id"]
        whole = dict(self.s3.objects)
        self.s3.objects.update({name: b"x" for name in self.objects("chunks")})
        self.ask_ok(self.member, "backup", "now")
        self.assertEqual(self.archived_value("k"), "v")
        self.member.stop()

        self.s3.rule = lambda *_: None
        prune = ["prune", "--keep=1s", "--archive-id", first, "--yes"]
        self.assert_fails(self.at_url(*prune), "nothing was removed")
        self.s3.objects.update(whole)
        self.assertIn("Removed", self.at_url(*prune).stdout)
        self.assertEqual(self.archived_value("k", "--archive-id", first), "v")

    def test_headers_virtual_hosts_cold_objects_and_a_proxy(self):
        def demand(method, _key, headers):
            is_complete = headers["Content-MD5"] and headers[
                "x-amz-server-side-encryption-aws-kms-key-id"] == "alias/backup"
            is_valid = headers["Host"].startswith("bucket.") and (method != "PUT" or is_complete)
            return None if is_valid else (400, "InvalidRequest")

        self.s3.rule = demand
        # libcurl itself resolves names below localhost to the loopback address.
        self.s3.flags += [f"--s3-endpoint=http://localhost:{self.s3.server.server_port}",
                          "--s3-virtual-hosted"]
        self.enable(self.member, "--s3-encryption=alias/backup")
        self.put_archived(self.member, "k", "v")
        self.s3.cold.update(self.objects("chunks"))
        self.member.wait_until("replaced them", lambda: self.at_url("get", "k").returncode == 0)
        self.member.stop()
        answers = [(404, ""), (307, "TemporaryRedirect"), (408, "")]
        self.s3.rule = lambda _method, key, _: "/chunks/" in key and answers and answers.pop()
        self.assertEqual((self.archived_value("k"), answers), ("v", []))


KEYS = {"AccessKeyId": ACCESS_KEY, "SecretAccessKey": SECRET_KEY,
        "Expiration": "2100-01-01T00:00:00Z"}


class IssuerHandler(http.server.BaseHTTPRequestHandler):
    """A mock of STS, of a container's endpoint and of the instance metadata service."""

    def log_message(self, *_):
        pass

    def answer(self):
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"] or 0)))
        self.server.paths.append(self.path)
        is_known = form.get(b"WebIdentityToken") == [b"a+token"] or re.search(
            "Credential=SOURCE/.*/sts/", self.headers["Authorization"] or "")
        if is_known and form[b"RoleArn"] == [b"arn:role"]:
            fields = {**KEYS, "SessionToken": self.server.session}
            text = "".join(f"<{name}>{value}</{name}>" for name, value in fields.items())
            action = form[b"Action"][0].decode()
            for name in "Credentials", f"{action}Result", f"{action}Response":
                text = f"<{name}>{text}</{name}>"
            return text
        if (self.command, self.path) == ("PUT", "/latest/api/token"):
            return "a+token"
        if "a+token" in (self.headers["Authorization"], self.headers["X-aws-ec2-metadata-token"]):
            keys = json.dumps({**KEYS, "Token": self.server.session})
            return "role" if self.path.endswith("/security-credentials/") else keys
        return ""

    def serve(self):
        text = self.answer()
        self.send_response(200 if text else 403)
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_PUT = do_POST = serve  # noqa: N815


class CredentialsTest(ArchiveCase):
    def setUp(self):
        super().setUp()
        self.issuer = http.server.ThreadingHTTPServer(("127.0.0.1", 0), IssuerHandler)
        self.issuer.paths = []
        threading.Thread(target=self.issuer.serve_forever, args=[0.05], daemon=True).start()
        self.addCleanup(self.issuer.server_close)
        self.addCleanup(self.issuer.shutdown)
        self.url = f"http://127.0.0.1:{self.issuer.server_port}"
        s3 = self.use(MockS3(self.root))
        s3.flags = s3.flags[:1]
        s3.rule = lambda _method, _key, headers: (
            headers["x-amz-security-token"] != self.issuer.session and (400, "ExpiredToken"))
        (self.root / "token").write_text("a+token\n")
        (self.root / "config").write_text(
            f'[default]\ncredential_process = cat "{self.root}/keys.json"\n')

    def start(self, **variables):
        """Every address that the member could ask is the mock's."""
        (member,) = self.prepare(1)
        member.start(environment={
            "HOME": str(self.root), "AWS_ENDPOINT_URL_STS": self.url,
            "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url, **variables})
        member.count("nothing")
        return member

    def check_uploads(self, member, *flags):
        for session in "first", "second":
            self.issuer.session = session
            (self.root / "keys.json").write_text(json.dumps({**KEYS, "SessionToken": session}))
            if session == "first":
                self.enable(member, *flags)
            self.put_archived(member, "k", session)
        self.assertNotIn(SECRET_KEY, member.log())

    def test_the_profile_gives_the_region_and_the_endpoint(self):
        endpoint = self.storage.flags.pop().split("=")[1]
        with open(self.root / "config", "a") as profile:
            profile.write(f"region = eu-north-1\nendpoint_url = {endpoint}\n")
        with unittest.mock.patch("storages.S3SigV4Auth",
                                 lambda keys, name, _: S3SigV4Auth(keys, name, "eu-north-1")):
            # The proxy keeps a request for the default endpoint on this machine.
            member = self.start(AWS_CONFIG_FILE=f"{self.root}/config", https_proxy=self.url)
            self.check_uploads(member)

    def test_the_environment_names_the_servers_ca(self):
        authority = Authority(self.root, "ca")
        self.use(MockS3(self.root, tls_pair=authority.issue("s3", "s3")))
        self.assert_fails(self.try_enable(self.start()), "certificate")
        for name in "SSL_CERT_FILE", "AWS_CA_BUNDLE":
            self.enable(self.start(**{name: str(authority.certificate)}), "--take-over")

    def test_the_default_profile_comes_before_the_only_one_with_keys(self) -> None:
        keys = f"aws_access_key_id = {ACCESS_KEY}\naws_secret_access_key = {SECRET_KEY}\n"
        self.issuer.session = "one"
        (self.root / "keys.json").write_text(json.dumps({**KEYS, "SessionToken": "one"}))
        (self.root / ".aws").mkdir()
        (self.root / ".aws/credentials").write_text(
            "[other]\naws_access_key_id = SOURCE\naws_secret_access_key = s\n")
        config = self.root / ".aws/config"
        config.write_text("[default]\nsso_session = company\n")
        member = self.start()
        self.assert_fails(self.try_enable(member), "SSO")
        for text in (f"credential_process = cat {self.root}/keys.json",
                     keys + "aws_session_token = one",
                     "role_arn = arn:role\nsource_profile = other"):
            config.write_text(f"[default]\n{text}\n")
            self.enable(member)
        self.assertIn("/", self.issuer.paths)

    def test_web_identity(self):
        self.check_uploads(self.start(AWS_WEB_IDENTITY_TOKEN_FILE=f"{self.root}/token",
                                      AWS_ROLE_ARN="arn:role"))

    def test_container(self):
        self.check_uploads(self.start(AWS_CONTAINER_CREDENTIALS_FULL_URI=f"{self.url}/keys",
                                      AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE=f"{self.root}/token"))

    def test_a_process_runs_only_from_the_members_own_configuration(self):
        member = self.start(AWS_CONFIG_FILE=f"{self.root}/config")
        self.assert_fails(self.try_enable(member, f"--s3-credentials-file={self.root}/config"),
                          "is not run from a file")
        self.check_uploads(member)

    def test_the_instance_role_is_used_only_when_asked_for(self):
        member = self.start()
        self.assert_fails(self.try_enable(member), "no S3 credentials")
        self.assertEqual(self.issuer.paths, [])
        self.check_uploads(member, "--s3-instance-role")


if __name__ == "__main__":
    for variable in list(os.environ):
        if variable.startswith("AWS_") or variable.lower().endswith("_proxy"):
            del os.environ[variable]
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
