"""A service whose domains get certificates from a local ACME server."""

import http.client

from fleet import fleet_lab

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
        try:
            return fleet_lab.get_page(self.workshop.connect(host, domain))[1].strip()
        except (OSError, http.client.HTTPException) as error:
            return repr(error)

    def check(self):
        failures = {(host.name, domain): answer for host in self.fleet.lab.hosts
                    for domain in self.domains if (answer := self.fetch(host, domain)) != PAGE}
        assert not failures, f"status said healthy, but HTTPS fails: {failures}"
