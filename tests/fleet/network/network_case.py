"""What the network's tests and its benchmark share: jobs as records, and ways into containers."""

import json
import pathlib
import subprocess
import sys
import threading

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "process"))

import lab_case  # noqa: E402
from lab_case import fleet_lab  # noqa: E402

ENDPOINTS = "/stele/fleet/network/instances/"
SETTINGS = "/stele/fleet/network/settings"

# / says who serves, /cgi-bin/client who asks, and /large fills many packets.
SERVER = r"""mkdir -p /tmp/cgi-bin && cd /tmp && head -c 3000000 /dev/zero >large
printf '#!/bin/sh\necho; echo "$REMOTE_ADDR"\n' >cgi-bin/client && chmod +x cgi-bin/client
exec hello"""


def attachment(network, *names, internal=False):
    return {"network": network, "names": list(names), "internal": internal}


def on_host(name, negated=False):
    return {"constraints": [{"attribute": "host", "value": name, "negated": negated}]}


def job(project, networks, placement, everywhere=False, domains=(), **container):
    """The record of a web server on port 8000."""
    container = {"image": fleet_lab.IMAGE, "command": ["sh", "-c", SERVER], "project": project,
                 "service": next(iter(networks[0]["names"]), "main"),
                 "networks": networks, "ports": [{"container": 8000, "unpublished": True}],
                 **container}
    return {"format": 2, "global": everywhere, "current": {"number": 1, "spec": {
        "container": container, "placement": placement, "domains": list(domains),
        "update": {"monitor": "1s", "parallelism": 0}}}}


class Place:
    """Runs this machine's programs in the network namespace of a host or a container."""

    def __init__(self, host, enter=()):
        self.host = host
        self.enter = [*host.namespaces.enter, *enter]

    def start(self, *words):
        return subprocess.Popen([*self.enter, *map(str, words)], env=self.host.environment,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)

    def run(self, *words):
        return fleet_lab.run([*self.enter, *map(str, words)], self.host.environment)

    def python(self, script, *arguments):
        return self.run(sys.executable, "-c", script, *arguments)

    def fetch(self, url, *flags):
        return self.run("curl", "-sSf", "--max-time", 20, *flags, url).strip()

    def reachable(self, *urls):
        """Those of the URLs that answer."""
        calls = {url: self.start("curl", "-sf", "--connect-timeout", 0.9, url) for url in urls}
        return [url for url, call in calls.items() if call.communicate()[0]]

    def dig(self, name):
        """The addresses, or else the response code."""
        lines = self.run("dig", "-r", f"@{self.host.address}", "+noall", "+comments", "+answer",
                         name).splitlines()
        addresses = sorted(line.split()[4] for line in lines if line and line[0] != ";")
        return addresses or next(line for line in lines if "status" in line).split()[5].rstrip(",")


class Container(Place):
    def __init__(self, host, instance, address):
        self.id, self.address, self.name = instance, address, f"{instance}.{host.name}"
        pid = host.cli("inspect", "--format={{.State.Pid}}", self.name).strip()
        super().__init__(host, ["nsenter", f"--target={pid}", "--net"])
        self.url = f"http://{address}:8000/"

    def wget(self, url):
        """With the container's own resolver."""
        return self.host.cli("exec", self.name, "timeout", "20", "wget", "-qO-", url).strip()


class Load(threading.Thread):
    """Sends one request after the other to one address."""

    def __init__(self, address, headers=None):
        super().__init__(daemon=True)
        self.address, self.headers = address, headers
        self.answers, self.failures = [], []
        self.is_done = threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.is_done.set()
        self.join()

    def run(self):
        while not self.is_done.wait(0.03):
            try:
                status, body = lab_case.get(self.address, headers=self.headers)
                (self.answers if status == 200 else self.failures).append(body)
            except Exception as error:  # whatever it is, the request is lost
                self.failures.append(repr(error))


class NetworkCase(lab_case.LabCase):
    """The cases of a class share its jobs."""

    @classmethod
    def records(cls, prefix):
        lines = cls.stele("get", "--prefix", prefix).stdout.splitlines()
        return {key[len(prefix):]: json.loads(value)
                for key, value in zip(lines[::2], lines[1::2]) if value}

    @classmethod
    def host_records(cls):
        return [cls.records(f"/stele/fleet/hosts/{host.name}/agent").get("", {})
                for host in cls.hosts]

    @classmethod
    def wait_for_subnets(cls):
        cls.wait("all hosts have a subnet",
                 lambda: all(record.get("subnet") for record in cls.host_records()))

    @classmethod
    def wait(cls, what, condition):
        try:
            return fleet_lab.wait_until(what, condition)
        except TimeoutError:
            for host in cls.hosts:
                print(f"--- {host.name}", host.agent.log_path.read_text()[-3000:], sep="\n")
            raise

    @classmethod
    def deploy(cls, jobs):
        for name, record in jobs.items():
            cls.stele("put", f"/stele/fleet/jobs/{name}", json.dumps(record))
        cls.wait_for_jobs(*jobs)

    @classmethod
    def wait_for_jobs(cls, *names):
        def is_settled():
            jobs = json.loads(cls.stele("fleet", "ps", "-w", "json").stdout)["jobs"]
            states = {each["name"]: {one["state"] for one in each["instances"]} for each in jobs}
            records = cls.records("/stele/fleet/jobs/")
            return all(records[name].get("rollout") == "complete" and states[name] == {"ready"}
                       for name in names)
        cls.wait(f"{names} are ready", is_settled)

    @classmethod
    def containers_of(cls, name):
        """In the order of their hosts."""
        endpoints = cls.records(ENDPOINTS)
        return [Container(host, instance, endpoint["address"])
                for host in cls.hosts for instance, endpoint in endpoints.items()
                if (endpoint["job"], endpoint["host"]) == (name, host.name)]

    def only_in_full_form(self):
        if self.short:
            self.skipTest("only in the full form")

    def tearDown(self):
        self.print_logs_after_failure()
