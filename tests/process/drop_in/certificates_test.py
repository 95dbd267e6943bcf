"""Certificates that Go accepts or refuses, and what both sides say when TLS fails."""

import base64
import re
import shutil
import ssl

from drop_in_case import DropInTest, main
from tls_certificates import NEW_KEY, openssl

HERE = "subjectAltName=IP:127.0.0.1"
CA = "basicConstraints=critical,CA:TRUE"
RSA_KEY = ["-newkey", "rsa:2048", "-nodes"]


class CertificatesTest(DropInTest):
    def setUp(self):
        super().setUp()
        (self.root / "empty.cnf").write_text("[req]\ndistinguished_name=dn\n[dn]\n")
        self.issue("ca", CA, by=None)
        self.issue("good", HERE)

    def issue(self, name, *extensions, by="ca", key=NEW_KEY, subject=None):
        """Writes NAME.crt, followed by its issuers' certificates except the root, and NAME.key."""
        path = self.root / f"{name}.crt"
        issuer = ["-CA", self.root / f"{by}.crt", "-CAkey", self.root / f"{by}.key"] if by else []
        openssl("req", "-x509", "-config", self.root / "empty.cnf", *key, *issuer, "-subj",
                f"/CN={subject or name}", "-keyout", self.root / f"{name}.key", "-out", path,
                *[word for each in extensions for word in ("-addext", each)])
        if by not in (None, "ca"):
            path.write_text(path.read_text() + (self.root / f"{by}.crt").read_text())
        return name

    def tls_server(self, certificate="good", **flags):
        member = self.daemon(certificate)
        member.url = f"https://{member.address}"
        settings = {"cert_file": f"{certificate}.crt", "key_file": f"{certificate}.key",
                    "trusted_ca_file": "ca.crt", **flags}
        return member.start(**settings).wait_for_log()

    def tls_peers(self, certificates, host="127.0.0.1", **flags):
        members = [self.daemon(f"m{i}") for i in range(len(certificates))]
        for member in members:
            member.peer_url = member.peer_url.replace("http://127.0.0.1", f"https://{host}")
        cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        return [member.start(initial_cluster=cluster, peer_cert_file=f"{name}.crt", **flags,
                             peer_key_file=f"{name}.key", peer_trusted_ca_file="ca.crt")
                for member, name in zip(members, certificates)]

    @staticmethod
    def client(name="good", ca="ca.crt"):
        return ["--cacert", ca, "--cert", f"{name}.crt", "--key", f"{name}.key"]

    def failure(self, endpoint, *options):
        """On a busy machine, a short timeout can end before the server has answered."""
        for timeout in "400ms", "5s":
            error = self.cli_error("--endpoints", endpoint, f"--dial-timeout={timeout}", *options,
                                   "get", "k")
            if "no response" not in error:
                break
        return error

    def test_usages_that_go_accepts_work_in_every_role(self):
        names = [self.issue("encipher", HERE, "keyUsage=keyEncipherment", key=RSA_KEY),
                 self.issue("any", HERE, "extendedKeyUsage=anyExtendedKeyUsage"),
                 self.issue("netscape", HERE, "nsCertType=email")]
        for name in names:
            self.expect_put(self.tls_server(name).url, *self.client(name))
        for member in self.tls_peers(names):
            member.wait_for_log()

    def namesake(self, name, *extensions, by="ca"):
        """A certificate with the CA's subject, whose signature alone tells who has issued it."""
        return self.issue(name, *extensions, "authorityKeyIdentifier=none", by=by, subject="ca")

    def test_a_certificate_may_have_the_subject_of_its_issuer(self):
        self.namesake("middle", CA)
        names = [self.namesake("direct", HERE), self.namesake("indirect", HERE, by="middle"),
                 self.issue("named", HERE, by="middle")]
        for name in names:
            self.expect_put(self.tls_server(name).url, *self.client(name))
        for member in self.tls_peers(names):
            member.wait_for_log()

    def test_the_subject_of_the_ca_replaces_no_check(self):
        self.namesake("false-ca", CA, by=None)
        self.namesake("leaf", HERE)
        self.namesake("limited", CA, "nameConstraints=permitted;IP:10.0.0.0/255.0.0.0")
        altered = self.root / f"{self.namesake('altered', HERE)}.crt"
        der = ssl.PEM_cert_to_DER_cert(altered.read_text())
        altered.write_text(ssl.DER_cert_to_PEM_cert(der[:-1] + bytes([der[-1] ^ 1])))
        member = self.tls_server()
        for name in ("altered", self.namesake("self-signed", HERE, by=None),
                     self.namesake("foreign", HERE, by="false-ca"),
                     self.namesake("of-a-leaf", HERE, by="leaf"),
                     self.namesake("beyond-the-limit", HERE, by="limited"),
                     self.namesake("for-mail", HERE, "extendedKeyUsage=emailProtection")):
            self.assertIn("remote error: tls:", self.failure(member.url, *self.client(name)), name)
            self.assertIn("not trusted", self.failure(self.tls_server(name).url, *self.client()),
                          name)
        good, _ = self.tls_peers(["leaf", "foreign"])
        self.assertFalse(good.wait_for_log("certificate verify failed: self-signed").is_ready())

    def test_the_daemon_refuses_what_go_refuses(self):
        self.issue("for-servers", CA, "extendedKeyUsage=serverAuth")
        self.issue("cannot-sign", CA, "keyUsage=digitalSignature")
        self.issue("other-ca", CA, by=None)
        member = self.tls_server()
        for name in (self.issue("server-only", "extendedKeyUsage=serverAuth"),
                     self.issue("of-server-ca", "extendedKeyUsage=clientAuth", by="for-servers"),
                     self.issue("of-a-leaf", HERE, by="good"),
                     self.issue("of-a-non-signer", HERE, by="cannot-sign"),
                     self.issue("foreign", HERE, by="other-ca")):
            self.assertIn("remote error: tls: bad certificate",
                          self.failure(member.url, *self.client(name)), name)
        self.assertIn("remote error: tls: bad certificate",
                      self.failure(member.url, "--cacert=ca.crt"))
        member.wait_for_log("rejected connection on client endpoint")

    def test_the_client_refuses_what_go_refuses(self):
        self.issue("other-ca", CA, by=None)
        for name, cause in (
                (self.issue("client-only", HERE, "extendedKeyUsage=clientAuth"), "not trusted"),
                (self.issue("gated", HERE, "extendedKeyUsage=msSGC"), "not trusted"),
                (self.issue("of-a-leaf", HERE, by="good"), "not trusted"),
                (self.issue("foreign", HERE, by="other-ca"), "not trusted"),
                (self.issue("self-signed", HERE, by=None), "not trusted"),
                (self.issue("elsewhere", "subjectAltName=DNS:a.test"), "not valid for 127.0.0.1")):
            member = self.tls_server(name)
            error = self.failure(member.url, *self.client())
            self.assertIn(f"the server's certificate is {cause}", error, name)
            self.assertNotIn("cannot connect", error)
            self.expect_put(member.url, *self.client(), "--insecure-skip-tls-verify")

    def test_the_client_trusts_a_listed_intermediate(self):
        self.issue("intermediate", CA)
        member = self.tls_server(self.issue("leaf", HERE, by="intermediate"))
        for ca in ("ca.crt", "intermediate.crt"):
            self.expect_put(member.url, *self.client(ca=ca))

    def test_a_trusted_issuer_must_be_a_ca(self):
        self.issue("signer", "keyUsage=keyCertSign", by=None)
        member = self.tls_server(self.issue("leaf", HERE, by="signer"))
        self.assertIn("invalid CA certificate",
                      self.failure(member.url, *self.client(ca="signer.crt")))

    def socket_server(self, certificate, host):
        """The name of a socket is what the certificate is checked against, without any DNS."""
        member = self.daemon(certificate)
        member.url = f"unixs://{host}:{member.port}"
        member.start(cert_file=f"{certificate}.crt", key_file=f"{certificate}.key").wait_for_log()
        return member.url

    def test_only_alternative_names_identify_a_server(self):
        for name, extensions in [("a.db.test", []), ("*.db.test", [HERE])]:
            url = self.socket_server(self.issue(name, "basicConstraints=CA:FALSE", *extensions),
                                     "a.db.test")
            self.assertIn("common name does not count; issue it with subjectAltName=DNS:a.db.test",
                          self.failure(url, "--cacert=ca.crt"))

    def test_a_wildcard_stands_for_one_whole_label(self):
        for number, (pattern, host, matches) in enumerate([
                ("*.test", "db.test", True), ("*.DB.test", "a_b.db.test", True),
                ("*.db.test", "a.b.db.test", False), ("m*.db.test", "m1.db.test", False)]):
            name = self.issue(f"w{number}", f"subjectAltName=DNS:{pattern}")
            url = self.socket_server(name, host)
            if matches:
                self.expect_put(url, "--cacert=ca.crt")
            else:
                self.assertIn(f"not valid for {host}", self.failure(url, "--cacert=ca.crt"))

    def test_the_client_port_refuses_a_partial_wildcard(self):
        member = self.tls_server(client_cert_allowed_hostname="m1.db.test")
        whole = self.issue("whole", "subjectAltName=DNS:*.db.test")
        self.expect_put(member.url, *self.client(whole))
        partial = self.issue("partial", "subjectAltName=DNS:m*.db.test")
        self.assertIn("bad certificate", self.failure(member.url, *self.client(partial)))

    def test_peers_that_earlier_releases_admitted_are_admitted_on_request(self):
        self.issue("ca", "keyUsage=keyCertSign", by=None)
        names = [self.issue(name, f"{HERE},DNS:m*.db.test", "extendedKeyUsage=msSGC,clientAuth")
                 for name in ("first", "second")]
        for member in self.tls_peers(names, peer_cert_allowed_hostname="m1.db.test",
                                     peer_strict_certificates="false"):
            member.wait_for_log()

    def test_peers_that_go_refuses_are_refused(self):
        for ca, host, usage, by_default, on_request in [
                ("keyUsage=keyCertSign", "m1", "serverAuth", "basicConstraints", "invalid CA"),
                (CA, "m1", "msSGC", "msSGC", "certificate purpose"),
                (CA, "m*", "serverAuth", "a wildcard", "any allowed host name")]:
            self.issue("ca", ca, by=None)
            self.issue("peer", f"{HERE},DNS:{host}.db.test", f"extendedKeyUsage={usage},clientAuth")
            refusal = f"{by_default}.*etcd refuses too(?!; replace)"  # and not the warning
            for strict, text in (None, refusal), ("true", on_request):
                members = self.tls_peers(["peer"] * 2, peer_cert_allowed_hostname="m1.db.test",
                                         peer_strict_certificates=strict)
                members[0].wait_until(
                    text, lambda: any(re.search(text, each.log()) for each in members))
                for member in members:
                    self.assertFalse(member.is_ready())
                    member.kill()
                    shutil.rmtree(self.root / f"{member.name}.stele", ignore_errors=True)

    def test_a_peer_with_the_certificate_of_another_host_gets_no_data(self):
        self.issue("other", "subjectAltName=DNS:other.test,IP:192.0.2.9")
        first, _, foreign = self.tls_peers(["good", "good", "other"])
        self.expect_put(first.wait_for_log().url)
        first.wait_for_log("the certificate of 'other' names neither its caller")
        self.assertFalse(foreign.is_ready())

    def test_a_peer_certificate_may_name_only_the_host_of_the_peer_url(self):
        self.issue("named", "subjectAltName=DNS:localhost")
        for member in self.tls_peers(["named"] * 2, host="localhost"):
            member.wait_for_log()

    def test_the_environment_names_the_systems_authorities(self):
        put = ["--endpoints", self.tls_server(trusted_ca_file=None).url, "--dial-timeout=2s", "put",
               "k", "v"]
        (self.root / "certs").mkdir()
        (self.root / "certs/any-name").write_text(
            "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n" +
            (self.root / "ca.crt").read_text())
        for file, directory in [("ca.crt", "missing"), ("missing", "missing:certs")]:
            self.cli(*put, env={"SSL_CERT_FILE": file, "SSL_CERT_DIR": directory})
        self.assertIn("the system has no CA certificates",
                      self.cli_error(*put, env={"SSL_CERT_FILE": "no", "SSL_CERT_DIR": "no"}))

    def test_a_member_warns_if_clients_could_pose_as_peers(self):
        self.issue("other-ca", CA, by=None)
        (self.root / "both.crt").write_text(
            (self.root / "other-ca.crt").read_text() + (self.root / "ca.crt").read_text())
        for clients_ca, allowed, warns in [("both.crt", None, True), ("ca.crt", "good", False),
                                           ("other-ca.crt", None, False)]:
            (member,) = self.tls_peers(["good"], trusted_ca_file=clients_ca, cert_file="good.crt",
                                       key_file="good.key", peer_cert_allowed_cn=allowed,
                                       data_dir=f"data-{clients_ca}")
            self.assertEqual("share a CA" in member.wait_for_log().log(), warns, clients_ca)
            member.kill()

    def test_tls_to_a_plain_port(self):
        self.assertIn("does not use TLS",
                      self.failure(f"https://{self.serving().address}", *self.client()))

    def test_a_refused_peer_and_the_refusing_one_both_say_so(self):
        good, bad = self.tls_peers(["good", self.issue("bad", HERE)], peer_cert_allowed_cn="good")
        good.wait_for_log("rejected connection on peer endpoint")
        good.wait_for_log("common name 'bad' is not allowed")
        bad.wait_for_log("remote error: tls: bad certificate")

    def test_pem_in_other_layouts(self):
        self.issue("other-ca", CA, by=None)
        der = ssl.PEM_cert_to_DER_cert((self.root / "ca.crt").read_text())
        body = "".join(f"  {line} \r\n\r\n" for line in base64.encodebytes(der).decode().split())
        (self.root / "bundle.crt").write_text(
            (self.root / "other-ca.crt").read_text() +
            f"The second CA\n-----BEGIN CERTIFICATE-----\n\n{body}-----END CERTIFICATE-----")
        for path in (self.root / "good.crt", self.root / "good.key"):
            path.write_text(path.read_text().replace("\n", "\n\n"))
        member = self.tls_server(trusted_ca_file="bundle.crt")
        self.expect_put(member.url, *self.client(ca="bundle.crt"))

    def test_broken_cipher_suites_are_not_offered(self):
        member = self.tls_server(tls_max_version="TLS1.2", cipher_suites=(
            "TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"))
        self.expect_put(member.url, *self.client())
        self.assertIn("3DES_EDE_CBC_SHA is insecure and is not offered", member.log())

    def test_files_that_no_url_uses_may_be_missing(self):
        member = self.serving(cert_file="missing.crt", key_file="missing.key")
        self.assertIn("no client URL uses TLS", member.log())


if __name__ == "__main__":
    main()
