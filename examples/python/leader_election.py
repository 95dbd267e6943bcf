"""Elects one leader among the copies of a service. It exits if it cannot renew its lease.

usage: leader_election.py HOST:PORT ELECTION NAME

python3-etcd3 has no election, so this uses the keys of etcd's Go client: each candidate writes
ELECTION/LEASE, and the oldest key leads.
"""

import sys
import time

import etcd3  # type: ignore

TTL_S = 10


def main(endpoint: str, election: str, name: str) -> None:
    client = etcd3.client(*endpoint.rsplit(":", 1), timeout=5)
    lease = client.lease(TTL_S)

    def pause_and_renew() -> None:
        time.sleep(1)
        if lease.refresh()[0].TTL <= 0:
            sys.exit("the lease has expired")

    def is_oldest(key: str) -> bool:
        queue = client.get_prefix_response(f"{election}/", sort_order="ascend",
                                           sort_target="create").kvs
        return bool(queue and queue[0].key.decode() == key)

    try:
        key = f"{election}/{lease.id:x}"
        client.put(key, name, lease)
        print(name, "waits", flush=True)
        while not is_oldest(key):
            pause_and_renew()
        print(name, "leads", flush=True)
        while True:
            # The comparison stops a leader that was replaced while it was paused.
            still_leads, _ = client.transaction(
                compare=[client.transactions.create(key) > 0],
                success=[client.transactions.put("scheduler/last-run-by", name)], failure=[])
            if not still_leads:
                sys.exit("the leadership is lost")
            pause_and_renew()
    except KeyboardInterrupt:
        lease.revoke()  # The successor need not wait for the TTL.


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
