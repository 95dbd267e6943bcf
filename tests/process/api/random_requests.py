"""Random valid requests of every method, with large values, long keys and nested transactions.

The keys are in groups of about GROUP_BYTES, each of one shape. A request's range covers a key, a
part of a group, several groups or the whole store."""

import random

from wire_client import rpc

GROUP_BYTES = 8 << 20
REQUEST_BYTES = 1_400_000
# The length of a key, whether its varying part comes last, and the size of a value.
SHAPES = [(20, True, 1_300_000), (40, True, 100_000), (40_000, True, 10), (60, True, 600),
          (40_000, False, 10), (30, True, 8_000), (65_000, True, 1000), (65_000, False, 0)]


class Group:
    def __init__(self, number, seed):
        self.prefix = b"/%04d/" % number
        self.lease = number + 1
        self.seed = seed + number
        self.take_shape(number % len(SHAPES))

    def take_shape(self, shape):
        key_bytes, self.varies_last, self.value_bytes = SHAPES[shape]
        self.filler = random.Random(self.seed).randbytes(key_bytes)
        self.count = GROUP_BYTES // (key_bytes + self.value_bytes)
        self.per_request = max(1, min(128, REQUEST_BYTES // (key_bytes + self.value_bytes + 40)))

    def key(self, index):
        parts = [self.filler, b"%06d" % index]
        return self.prefix + b"".join(parts if self.varies_last else parts[::-1])

    def fillings(self, dice):
        """The transactions that write all of its keys."""
        for first in range(0, self.count, self.per_request):
            yield [{"request_put": {"key": self.key(index), "lease": self.lease,
                                    "value": dice.randbytes(self.value_bytes)}}
                   for index in range(first, min(self.count, first + self.per_request))]


class RandomRequests:
    def __init__(self, seed, groups):
        self.dice = random.Random(seed)
        self.groups = [Group(number, seed) for number in range(groups)]
        self.revision = 1
        self.emptied = set()  # the groups that a request may have deleted keys of

    def chance(self, share):
        return self.dice.random() < share

    def group(self):
        return self.dice.choice(self.groups)

    def key(self, group=None):
        group = group or self.group()
        key = group.key(self.dice.randrange(group.count))
        return key + self.dice.randbytes(600_000) if self.chance(0.03) else key

    def span(self, most=None):
        """Consecutive groups."""
        count = self.dice.choice([1, 1, 2, 5, len(self.groups)][:most])
        first = self.dice.randrange(len(self.groups) - count + 1)
        return self.groups[first:first + count]

    def interval(self, groups=None):
        groups = groups or self.span()
        if self.chance(0.2):
            return {"key": self.key(groups[0])}
        begin = self.key(groups[0]) if self.chance(0.2) else groups[0].prefix
        return {"key": begin, "range_end": groups[-1].prefix[:-1] + b"0"}

    def past(self):
        return max(1, self.revision - self.dice.choice([0, 1, 10, 200]))

    def range(self, is_plain=False):
        request = {**self.interval(), "limit": self.dice.choice([0, 0, 1, 7, 500, 100_000]),
                   "revision": self.past() if self.chance(0.25) else 0,
                   "keys_only": self.chance(0.25), "count_only": self.chance(0.1),
                   "serializable": self.chance(0.3)}
        if not is_plain and self.chance(0.4):
            request.update(sort_order=self.dice.randrange(3), sort_target=self.dice.randrange(5))
        if not is_plain and self.chance(0.2):
            request[self.dice.choice(["min_mod_revision", "max_create_revision"])] = self.past()
        return request

    def put(self, group=None):
        group = group or self.group()
        request = {"key": self.key(group), "prev_kv": self.chance(0.5), "lease": group.lease}
        if self.chance(0.3):
            return {**request, "ignore_value": True}
        return {**request, "value": self.dice.randbytes(group.value_bytes)}

    def delete(self):
        groups = self.span(most=5 if self.chance(0.1) else 4)
        self.emptied.update(groups)
        return {**self.interval(groups), "prev_kv": self.chance(0.6)}

    def compare(self):
        if self.chance(0.5):
            return {**self.interval(), "target": "VALUE", "result": "NOT_EQUAL", "value": b"other"}
        return {**self.interval(), "target": "MOD", "result": "LESS", "mod_revision": self.past()}

    def branch(self, depth, writes):
        makers = [lambda: {"request_range": self.range()}] * 3
        if depth < 3:
            makers.append(lambda: {"request_txn": self.txn(depth + 1, writes)})
        if writes:
            makers += [lambda: {"request_put": self.put()}] * 2
            if self.chance(0.2):
                makers.append(lambda: {"request_delete_range": self.delete()})
        return [self.dice.choice(makers)() for _ in range(self.dice.randrange(4))]

    def txn(self, depth=0, writes=True):
        while True:
            request = {"compare": [self.compare() for _ in range(self.dice.randrange(2))],
                       "success": self.branch(depth, writes), "failure": self.branch(depth, writes)}
            if rpc.TxnRequest(**request).ByteSize() < REQUEST_BYTES:
                return request

    def txn_that_keeps_values(self):
        """A few kilobytes that rewrite the largest values of the whole store."""
        keys = [group.key(index) for group in self.groups if group.value_bytes > 1_000_000
                for index in range(group.count)]
        return {"success": [{"request_put": {"key": key, "ignore_value": True,
                                             "ignore_lease": True}}
                            for key in keys[:128]]}

    def watch(self):
        return {**self.interval(), "prev_kv": self.chance(0.7), "fragment": self.chance(0.6),
                "start_revision": self.past() if self.chance(0.5) else 0}
