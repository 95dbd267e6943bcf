"""A service whose domains get certificates from a local ACME server."""

import http.client
import socket
import ssl

from fleet import fleet_lab
from site_under_test import wait_until

from fleet_workshop import Workshop  # fleet has extended the path

PAGE = "the drill's page"
SERVER = 'trap exit TERM; echo "$0" >/tmp/index.html; httpd -f -p 8000 -h /tmp & wait'


class WebSite:
    def __init__(self, fleet):
        self.fleet, self.domains = fleet, []
        self.workshop = Workshop(fleet.lab)
        self.workshop.start_ca(fleet.lab.hosts[0].address)

    def add_domain(self):
        self.fleet.site.admin(
            "fleet", "tls", "enable", "--email=admin@example.com",
            f"--acme={self.workshop.acme_url}", f"--acme-ca={self.workshop.acme_ca}")
        self.domains.append(f"site{len(self.domains)}.example.com")
        self.fleet.apply()

    def services(self):
        return {"web": {
            "image": fleet_lab.IMAGE, "expose": [8000], "x-stele": {"domains": self.domains},
            "command": ["sh", "-c", SERVER.replace("$", "$$"), PAGE],
            "deploy": {"update_config": {"monitor": "1s"}}}}

    def fetch(self, host, domain):
        """The page, or else the reason."""
        context = ssl.create_default_context(cafile=self.workshop.root_ca)
        connection = http.client.HTTPConnection(domain)
        try:
            with socket.create_connection((host.address, 443), timeout=5) as plain:
                connection.sock = context.wrap_socket(plain, server_hostname=domain)
            connection.request("GET", "/")
            return connection.getresponse().read().decode().strip()
        except (OSError, http.client.HTTPException) as error:
            return repr(error)
        finally:
            connection.close()

    def failures(self):
        return {(host.name, domain): answer for host in self.fleet.lab.hosts
                for domain in self.domains if (answer := self.fetch(host, domain)) != PAGE}

    def check(self):
        wait_until(lambda: f"every host serves every domain with HTTPS: {self.failures()}",
                   lambda: not self.failures())
