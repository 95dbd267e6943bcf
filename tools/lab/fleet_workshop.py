"""A machine beside the hosts of a lab, with an engine that builds images and a CA for ACME."""

import http.client
import json
import pathlib
import shlex
import socket
import ssl
import tempfile
import urllib.request
from collections.abc import Sequence

from fleet_lab import ENGINE_ROOT, Host, Lab, run, wait_until

NUMBER = 99


class Workshop(Host):
    """`shared` has the files for the user: the builder's command, its socket, and certificates."""

    def __init__(self, lab: Lab) -> None:
        super().__init__(lab, NUMBER, [])
        self.shared = pathlib.Path(tempfile.mkdtemp(prefix="stele-workshop-"))
        self.socket = self.shared / "engine.sock"
        self.builder = self.shared / lab.engine
        self.acme_url = f"https://{self.address}:14000/dir"
        self.acme_ca, self.root_ca = self.shared / "acme.pem", self.shared / "root.pem"
        option = "--host" if lab.engine == "docker" else "--url"
        words = ["env", f"LD_LIBRARY_PATH={self.environment['LD_LIBRARY_PATH']}",
                 str(lab.engine_root / "usr/bin" / lab.engine), f"{option}=unix://{self.socket}"]
        if lab.newest and lab.engine == "docker":
            plugins = {"cliPluginsExtraDirs": [str(lab.engine_root / "usr/lib/docker")]}
            (self.shared / "config.json").write_text(json.dumps(plugins))
            words[1:1] = [f"DOCKER_CONFIG={self.shared}", "DOCKER_BUILDKIT=1"]
        self.builder.write_text(f'#!/bin/sh\nexec {shlex.join(words)} "$@"\n')
        self.builder.chmod(0o755)
        lab.adopt(self, self.shared)
        self.boot()

    def start_agent(self) -> None:
        """It is no host of the fleet."""

    def start_ca(self, default_address: str, lifetime_s: int = 90 * 86400) -> None:
        """Runs pebble. For its DNS server, all names lead to that address until `point`."""
        key, config = self.directory / "acme.key", self.directory / "pebble.json"
        run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
             "-nodes", "-subj", "/CN=pebble", "-addext", f"subjectAltName=IP:{self.address}",
             "-days", "3650", "-out", str(self.acme_ca), "-keyout", str(key)])
        config.write_text(json.dumps({"pebble": {
            "listenAddress": f"{self.address}:14000", "certificate": str(self.acme_ca),
            "managementListenAddress": f"{self.address}:15000", "privateKey": str(key),
            "httpPort": 80, "tlsPort": 443, "certificateValidityPeriod": lifetime_s}}))
        programs = ENGINE_ROOT / "usr/bin"
        self.start("dns", [str(programs / "pebble-challtestsrv"), "-dns01=127.0.0.1:8053",
                           f"-management={self.address}:8055", f"-defaultIPv4={default_address}",
                           "-defaultIPv6=", "-http01=", "-https01=", "-tlsalpn01="])
        self.ca = self.start("pebble", [
            "env", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", str(programs / "pebble"),
            f"-config={config}", "-dnsserver=127.0.0.1:8053"])
        wait_until(f"pebble serves; see {self.ca.log_path}", self.save_root)

    def request(self, url: str, body: object = None) -> bytes:
        context = ssl.create_default_context(cafile=self.acme_ca)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=context))
        data = None if body is None else json.dumps(body).encode()
        with opener.open(url, data, timeout=10) as response:
            return bytes(response.read())

    def save_root(self) -> bool:
        try:
            self.root_ca.write_bytes(self.request(f"https://{self.address}:15000/roots/0"))
        except OSError:
            return False
        return True

    def point(self, name: str, addresses: Sequence[str]) -> None:
        self.request(f"http://{self.address}:8055/clear-a", {"host": name})
        self.request(f"http://{self.address}:8055/add-a", {"host": name, "addresses": addresses})

    def connect(self, host: Host, name: str, authority: pathlib.Path | None = None,
                first: bytes = b"") -> http.client.HTTPConnection:
        """With TLS, as a visitor who trusts this CA. `first` is sent before the handshake."""
        context = ssl.create_default_context(cafile=authority or self.root_ca)
        connection = http.client.HTTPConnection(name)
        with socket.create_connection((host.address, 443), timeout=10) as plain:
            plain.sendall(first)
            connection.sock = context.wrap_socket(plain, server_hostname=name)
        return connection
