"""Authorities and certificates for the tests in Python, made by the openssl command."""

import pathlib
import subprocess

CONFIGURATION = """
[ca]
default_ca = here
[here]
database = {0}/index
serial = {0}/serial
crlnumber = {0}/crlnumber
new_certs_dir = {0}
certificate = {0}/ca.crt
private_key = {0}/ca.key
default_md = sha256
default_days = 30
default_crl_days = 30
policy = anything
unique_subject = no
[anything]
commonName = supplied
[req]
distinguished_name = nothing
[nothing]
[authority]
basicConstraints = critical,CA:TRUE
keyUsage = critical,keyCertSign,cRLSign
[member]
subjectAltName = {1}
extendedKeyUsage = serverAuth,clientAuth
"""

NEW_KEY = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"]
HERE = "IP:127.0.0.1,DNS:localhost"


def openssl(*words):
    done = subprocess.run(["openssl", *map(str, words)], capture_output=True, timeout=60, check=False)
    assert done.returncode == 0, (words, done.stderr.decode())


class Pair:
    """Paths of a certificate and its key."""

    def __init__(self, certificate, key):
        self.certificate, self.key = str(certificate), str(key)


class Authority:
    def __init__(self, directory, name):
        self.directory = pathlib.Path(directory) / name
        self.directory.mkdir()
        (self.directory / "index").touch()
        (self.directory / "serial").write_text("1000\n")
        (self.directory / "crlnumber").write_text("1000\n")
        self.certificate = str(self.directory / "ca.crt")
        openssl("req", "-x509", *NEW_KEY, "-keyout", self.directory / "ca.key", "-out",
                self.certificate, "-days", "30", "-subj", f"/CN={name}", "-config",
                self._configuration(HERE), "-extensions", "authority")

    def _configuration(self, names):
        path = self.directory / "openssl.cnf"
        path.write_text(CONFIGURATION.format(self.directory, names))
        return path

    def issue(self, file, common_name, names=HERE, expired=False):
        key, request, certificate = (self.directory / f"{file}.{end}" for end in ("key", "csr", "crt"))
        configuration = self._configuration(names)
        openssl("req", *NEW_KEY, "-keyout", key, "-out", request, "-subj", f"/CN={common_name}",
                "-config", configuration)
        dates = ["-startdate", "20200101000000Z", "-enddate", "20200201000000Z"] if expired else []
        openssl("ca", "-batch", "-notext", "-config", configuration, "-extensions", "member", "-in",
                request, "-out", certificate, *dates)
        return Pair(certificate, key)

    def revoke(self, pair):
        openssl("ca", "-config", self._configuration(HERE), "-revoke", pair.certificate)

    def revocations(self):
        path = self.directory / "crl.pem"
        openssl("ca", "-config", self._configuration(HERE), "-gencrl", "-out", path)
        return str(path)
