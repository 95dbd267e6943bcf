"""Elections with proposals of a megabyte on a member of 256 MiB.

usage: large_elections_test.py --server STELED [TEST...]
"""

import os

from budget_case import BudgetCase, main
from waiting import eventually

COUNT = 300


class LargeElectionsTest(BudgetCase):
    def test_observers_share_a_proposal(self):
        member = self.small_member()
        client, observer = self.client(member), self.client(member)
        client.put(b"e/1", b"small")
        streams = [observer.stream("Election", "Observe", name=b"e") for _ in range(COUNT)]
        for stream in streams:
            self.assertEqual(next(stream).kv.value, b"small")
        values = [os.urandom(1_000_000) for _ in range(3)]
        for value in values:
            client.put(b"e/1", value)
        for value in values:
            self.assertEqual(sum(next(stream).kv.value == value for stream in streams), COUNT)
        self.assertEqual(client.call("Election", "Leader", name=b"e").kv.value, value)

    def test_waiting_candidates_hold_no_proposal(self):
        member = self.small_member()
        client, value, calls = self.client(member), bytes(1_000_000), []
        client.timeout_s = 300
        for lease in range(1, COUNT + 1):
            client.call("Lease", "LeaseGrant", ID=lease, TTL=600)
            calls.append(client.start("Election", "Campaign", name=b"e", lease=lease, value=value))
            key = b"e/%x" % lease
            eventually(lambda: client.call("KV", "Range", key=key, count_only=True).count)
        client.call("Election", "Resign", leader=calls[0].result().leader)
        self.assertEqual(calls[1].result().leader.lease, 2)
        self.assertEqual(client.call("Election", "Leader", name=b"e").kv.value, value)


if __name__ == "__main__":
    main()
