"""Registers an instance of a service, or prints the instances whenever they change.

usage: service_discovery.py HOST:PORT register SERVICE NAME ADDRESS
       service_discovery.py HOST:PORT watch SERVICE
"""

import sys
import time

import etcd3  # type: ignore

from reloading_config import follow

TTL_S = 10


def register(endpoint: str, service: str, name: str, address: str) -> None:
    """The key is on a lease, so it also disappears if this process is killed."""
    client = etcd3.client(*endpoint.rsplit(":", 1), timeout=5)
    lease = client.lease(TTL_S)
    try:
        client.put(f"services/{service}/{name}", address, lease)
        print("registered", name, flush=True)
        while lease.refresh()[0].TTL > 0:
            time.sleep(TTL_S / 3)
        sys.exit("the lease has expired")
    except KeyboardInterrupt:
        lease.revoke()


def watch(endpoint: str, service: str) -> None:
    for instances in follow(endpoint, f"services/{service}/"):
        print("instances:", *(f"{name}={value}" for name, value in instances.items()), flush=True)


if __name__ == "__main__":
    if len(sys.argv) == 6 and sys.argv[2] == "register":
        register(sys.argv[1], *sys.argv[3:])
    elif len(sys.argv) == 4 and sys.argv[2] == "watch":
        watch(sys.argv[1], sys.argv[3])
    else:
        sys.exit(__doc__)
