"""A throwaway authority and one certificate for 127.0.0.1, used by servers and clients alike."""

import dataclasses
import pathlib
import subprocess
import tempfile

# An API server gives all rights to this organisation.
SUBJECT = "/O=system:masters/CN=stele-bench"


@dataclasses.dataclass(frozen=True)
class Certificates:
    """With `mutual`, members demand a client certificate and use TLS among themselves too."""

    authority: pathlib.Path
    cert: pathlib.Path
    key: pathlib.Path
    mutual: bool

    def member_flags(self) -> list[str]:
        flags = [f"--cert-file={self.cert}", f"--key-file={self.key}"]
        if self.mutual:
            flags += [f"--trusted-ca-file={self.authority}", "--client-cert-auth"]
            flags += [flag.replace("--", "--peer-", 1) for flag in flags]
        return flags

    def client_flags(self) -> list[str]:
        """For stele-bench."""
        identity = [f"--cert={self.cert}", f"--key={self.key}"] if self.mutual else []
        return [f"--cacert={self.authority}", *identity]


def make_certificates(parent: str, mutual: bool = False) -> Certificates:
    """Writes the files to a new directory in `parent`, which the caller removes."""
    directory = pathlib.Path(tempfile.mkdtemp(prefix="tls-", dir=parent)).resolve()
    made = Certificates(directory / "ca.pem", directory / "cert.pem", directory / "key.pem", mutual)
    authority_key = directory / "ca-key.pem"
    _issue(made.authority, authority_key, "-subj", "/CN=stele-bench authority",
           "-addext", "keyUsage=critical,keyCertSign")
    _issue(made.cert, made.key, "-subj", SUBJECT,
           "-CA", str(made.authority), "-CAkey", str(authority_key),
           "-addext", "basicConstraints=CA:FALSE",
           "-addext", "subjectAltName=IP:127.0.0.1",
           "-addext", "extendedKeyUsage=serverAuth,clientAuth")
    return made


def _issue(cert: pathlib.Path, key: pathlib.Path, *options: str) -> None:
    command = ["openssl", "req", "-x509", "-days", "2", "-noenc", "-newkey", "ec", "-pkeyopt",
               "ec_paramgen_curve:P-256", "-out", str(cert), "-keyout", str(key), *options]
    try:
        subprocess.run(command, check=True, capture_output=True, timeout=60)
    except (OSError, subprocess.SubprocessError) as error:
        raise SystemExit(f"cannot make a certificate: {error}; install OpenSSL 3") from error
