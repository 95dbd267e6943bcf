"""The JSON gateway of steled beside that of Debian's etcd: the same requests, the same answers.
usage: gateway_compare.py --server STELED"""

import sys
import tempfile
import unittest

from gateway_client import GatewayClient, b64
from members import Cluster

SERVER = None

# What differs between two servers, whatever they are: only that it is there is compared.
MASKED = {"cluster_id", "member_id", "raft_term", "leader", "raftIndex", "raftTerm",
          "raftAppliedIndex", "dbSize", "dbSizeInUse", "hash", "token",
          "peerURLs", "clientURLs"}
# What servers since 3.5 answer in addition.
ADDED = {"details", "storageVersion", "dbSizeQuota", "downgradeInfo", "hash_revision"}
# HTTP statuses that etcd has changed since 3.4.
SINCE = {412: 400, 405: 501}


def comparable(value, inside=""):
    if isinstance(value, dict):
        if "peerURLs" in value or "leader" in value and "dbSize" in value:
            value = {key: "?" if key in ("ID", "name", "version") else item
                     for key, item in value.items()}
        if "grpc_code" in value:
            value = {key: item for key, item in value.items() if key != "code"}
        return {key: "?" if key in MASKED else comparable(item, key)
                for key, item in value.items() if key not in ADDED}
    if isinstance(value, list):
        return [comparable(item, inside) for item in value]
    return value


class GatewayCompareTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.directory = tempfile.TemporaryDirectory(prefix="stele-gateway-")
        cls.addClassCleanup(cls.directory.cleanup)

    def setUp(self):
        """A member of each, empty."""
        self.servers = []
        for name, binary, flags in (("etcd", "etcd", []),
                                    ("stele", SERVER, ["--bcrypt-cost=4"])):
            cluster = Cluster(binary, f"{self.directory.name}/{name}", members=1, flags=flags).start()
            self.addCleanup(cluster.stop)
            self.servers.append(GatewayClient(cluster.clients[0]))

    def both(self, path, body, texts=True, fields=(), method="POST", headers=True):
        """Sends a request to both; the answers are equal. Returns steled's. Without `texts`, the
        words of errors may differ, without `headers`, etcd may leave the answer's header out."""
        answers = [server.request(method, path, body, fields) for server in self.servers]
        seen = []
        for answer in answers:
            objects = [comparable(one) for one in answer.objects]
            if not headers:
                for one in objects:
                    one.pop("header", None)
            if not texts:
                for one in objects:
                    for key in {"error", "message"} & one.keys():
                        one[key] = "?"
            seen.append((SINCE.get(answer.status, answer.status), objects))
        self.assertEqual(seen[0], seen[1], (path, str(body)[:300], answers))
        if answers[0].objects:
            self.assertEqual(answers[1].fields["content-type"], "application/json")
        return answers[1]

    def both_streams(self, path, body, count):
        """The first objects of a stream that goes on, of both."""
        seen = []
        for server in self.servers:
            with server.stream(path, body) as stream:
                seen.append([stream.status] + [comparable(next(stream)) for _ in range(count)])
        self.assertEqual(seen[0], seen[1], (path, body))
        return seen[1][1:]

    def put(self, key, value="v", **more):
        return self.both("/v3/kv/put", {"key": b64(key), "value": b64(value), **more})

    def test_keys(self):
        for i, key in enumerate(("a", "b", "c", "d")):
            self.put(key, f"value {i}")
        self.put("a", "again")
        self.put("b", "new", prev_kv=True)
        self.put("empty", "")
        self.put(b"\x00\xff<&>", b"\xfe\x01")
        everything = {"key": b64("\0"), "range_end": b64("\0")}
        for more in ({}, {"limit": "2"}, {"limit": 2}, {"revision": "3"}, {"sort_order": "DESCEND"},
                     {"sort_order": "DESCEND", "sort_target": "MOD"}, {"sort_order": 2, "sort_target": 3},
                     {"sortOrder": "ASCEND", "sortTarget": "VALUE"}, {"serializable": True},
                     {"keys_only": True}, {"count_only": True}, {"countOnly": True},
                     {"min_mod_revision": "3"}, {"max_mod_revision": "4"},
                     {"min_create_revision": 3, "max_create_revision": "4"},
                     {"limit": None, "revision": None}, {"nobody knows": {"a": [1, {}]}},
                     {"revision": "99"}, {"limit": "-1"}):
            self.both("/v3/kv/range", {**everything, **more})
        self.both("/v3/kv/range", {"key": b64("a")})
        self.both("/v3/kv/range?ignored=1", {"key": b64("a")})
        self.both("/v3/kv/range", {"key": b64("absent")})
        self.both("/v3/kv/deleterange", {"key": b64("a"), "prev_kv": True})
        self.both("/v3/kv/deleterange", {"key": b64("absent")})
        self.both("/v3/kv/deleterange", {"key": b64("b"), "range_end": b64("d"), "prevKv": True})
        self.both("/v3/kv/put", {"key": b64("d"), "ignore_value": True})
        self.both("/v3/kv/put", {"key": b64("d"), "value": b64("x"), "ignore_value": True})
        self.both("/v3/kv/put", {"key": b64("e"), "lease": "123"})
        self.both("/v3/kv/compaction", {"revision": "5"})
        self.both("/v3/kv/compaction", {"revision": "5", "physical": True})
        self.both("/v3/kv/compaction", {"revision": 9999})
        self.both("/v3/kv/range", {"key": b64("a"), "revision": "2"})

    def test_transactions(self):
        self.put("a", "1")
        compare = {"key": b64("a"), "target": "VALUE", "result": "EQUAL", "value": b64("1")}
        put = {"request_put": {"key": b64("b"), "value": b64("2")}}
        get = {"request_range": {"key": b64("a")}}
        delete = {"requestDeleteRange": {"key": b64("b"), "prev_kv": True}}
        nested = {"request_txn": {"compare": [{**compare, "target": "VERSION", "result": "GREATER",
                                               "value": None, "version": "0"}],
                                  "success": [get, {"request_txn": {"success": [put]}}]}}
        self.both("/v3/kv/txn", {"compare": [compare], "success": [put, get], "failure": [delete]})
        self.both("/v3/kv/txn", {"compare": [{**compare, "result": "NOT_EQUAL"}],
                                 "success": [put], "failure": [get, delete]})
        self.both("/v3/kv/txn", {"compare": [{"key": b64("a"), "target": 1, "result": 0,
                                              "create_revision": 2}], "success": [nested]})
        self.both("/v3/kv/txn", {"compare": [{"key": b64("a"), "target": "LEASE", "lease": "0"}]})
        self.both("/v3/kv/txn", {})
        self.both("/v3/kv/txn", {"success": [put, put]})
        self.both("/v3/kv/txn", {"success": [{}]})
        self.both("/v3/kv/txn", {"success": [get] * 129})
        inner = get
        for _ in range(18):
            inner = {"request_txn": {"success": [inner]}}
        self.both("/v3/kv/txn", {"success": [inner]})

    def test_leases(self):
        self.both("/v3/lease/grant", {"TTL": "600", "ID": "7001"})
        self.both("/v3/lease/grant", {"TTL": 600, "ID": 7001})
        self.both("/v3/lease/grant", {"TTL": "9000000001", "ID": 1})
        self.put("a", lease="7001")
        self.both("/v3/lease/timetolive", {"ID": 404, "keys": True})
        self.both("/v3/lease/keepalive", {"ID": "7001"})
        self.both("/v3/lease/keepalive", {"ID": 404})
        self.both("/v3/lease/keepalive", '{"ID":7001} {"ID":"404"}\n{"ID":7001}')
        self.both("/v3/lease/keepalive", "")
        self.both("/v3/lease/leases", {})
        self.both("/v3/kv/lease/leases", {})
        for prefix in ("/v3/lease", "/v3/kv/lease"):
            kept = self.both(f"{prefix}/timetolive", {"ID": "404"})
            self.assertEqual(kept.body["TTL"], "-1")
            self.both(f"{prefix}/revoke", {"ID": 404})
        self.both("/v3/lease/revoke", {"ID": "7001"})
        self.both("/v3/kv/range", {"key": b64("a")})

    def test_watches(self):
        self.put("a", "1")
        self.put("a", "2")
        self.both("/v3/kv/deleterange", {"key": b64("a")})
        first = {"key": b64("a"), "start_revision": "1", "prev_kv": True}
        self.both_streams("/v3/watch", {"create_request": first}, 2)
        self.both_streams("/v3/watch", {"createRequest": {**first, "filters": ["NODELETE"],
                                                          "watch_id": "7"}}, 2)
        both = '{"create_request":{"key":"%s","watch_id":5}}' % b64("a")
        self.both_streams("/v3/watch", both + '{"progress_request":{}}', 2)
        self.both_streams("/v3/watch", both + ' {"cancel_request":{"watch_id":"5"}}', 2)
        self.both_streams("/v3/watch", both + both, 2)
        self.both("/v3/kv/compaction", {"revision": "3"})
        self.both_streams("/v3/watch", {"create_request": first}, 2)

    def test_watch_goes_on(self):
        streams = [server.stream("/v3/watch", {"create_request": {"key": b64("a")}})
                   for server in self.servers]
        try:
            self.assertEqual(*[comparable(next(stream)) for stream in streams])
            for i in range(20):
                self.put("a", f"{i}")
                self.assertEqual(*[comparable(next(stream)) for stream in streams])
        finally:
            for stream in streams:
                stream.close()

    def test_members_and_maintenance(self):
        self.both("/v3/cluster/member/list", {})
        self.both("/v3/cluster/member/remove", {"ID": "404"})
        self.both("/v3/cluster/member/promote", {"ID": "404"})
        self.both("/v3/cluster/member/update", {"ID": "404", "peerURLs": ["http://127.0.0.1:1"]})
        self.both("/v3/cluster/member/add", {"peerURLs": ["no URL"]})
        self.both("/v3/maintenance/status", {})
        self.both("/v3/maintenance/hash", {})
        newer = self.servers[1].post("/v3/maintenance/hashkv", {"revision": "0"})  # since 3.6
        self.assertIn("hash", newer.body)
        self.both("/v3/maintenance/defragment", {})
        self.both("/v3/maintenance/transfer-leadership", {"targetID": "404"})
        alarm = {"memberID": "77", "alarm": "NOSPACE"}
        for question in ({"action": "GET"}, {"action": "ACTIVATE", **alarm}, {}):
            self.both("/v3/maintenance/alarm", question, headers=False)
        self.both("/v3/kv/put", {"key": b64("a")})
        for question in ({"action": 2, **alarm}, {}):
            self.both("/v3/maintenance/alarm", question, headers=False)

    def test_snapshot(self):
        for server in self.servers:
            answer = server.post("/v3/maintenance/snapshot", {})
            self.assertEqual(answer.status, 200)
            self.assertGreater(len(answer.objects), 1)
            for one in answer.objects:
                self.assertEqual(list(one), ["result"])
            self.assertIn("blob", answer.objects[0]["result"])
            # Nothing remains, and so it is not said.
            self.assertNotIn("remaining_bytes", answer.objects[-1]["result"])

    def test_users_and_roles(self):
        auth = "/v3/auth"
        self.both(f"{auth}/enable", {})
        self.both(f"{auth}/disable", {})
        for name in ("root", "u"):
            self.both(f"{auth}/user/add", {"name": name, "password": "p"})
        self.both(f"{auth}/user/add", {"name": "u", "password": "p"})
        self.both(f"{auth}/user/add", {"name": ""})
        for name in ("root", "r"):
            self.both(f"{auth}/role/add", {"name": name})
        self.both(f"{auth}/role/grant", {"name": "r", "perm": {
            "permType": "READWRITE", "key": b64("a"), "range_end": b64("b")}})
        self.both(f"{auth}/role/grant", {"name": "r", "perm": {"permType": 0, "key": b64("c")}})
        self.both(f"{auth}/role/get", {"role": "r"})
        self.both(f"{auth}/role/get", {"role": "absent"})
        self.both(f"{auth}/role/list", {})
        self.both(f"{auth}/role/revoke", {"role": "r", "key": b64("c")})
        self.both(f"{auth}/user/grant", {"user": "root", "role": "root"})
        self.both(f"{auth}/user/grant", {"user": "u", "role": "r"})
        self.both(f"{auth}/user/get", {"name": "u"})
        self.both(f"{auth}/user/list", {})
        self.both(f"{auth}/user/changepw", {"name": "u", "password": "q"})
        self.both(f"{auth}/authenticate", {"name": "u", "password": "q"})
        self.both(f"{auth}/enable", {})
        self.both("/v3/kv/range", {"key": b64("a")})
        self.both(f"{auth}/authenticate", {"name": "u", "password": "wrong"})
        self.both("/v3/kv/range", {"key": b64("a")}, fields={"Authorization": "no token"})
        self.log_in("u", "q")
        self.put("a")
        self.put("c")
        self.both("/v3/kv/range", {"key": b64("a")})
        self.both("/v3/kv/range", {"key": b64("a"), "range_end": b64("\0")})
        self.both("/v3/kv/txn", {"success": [{"request_put": {"key": b64("z")}}]})
        self.both(f"{auth}/user/get", {"name": "u"})
        self.both(f"{auth}/user/get", {"name": "root"})
        self.both(f"{auth}/user/list", {})
        self.both_streams("/v3/watch", {"create_request": {"key": b64("c")}}, 1)
        self.log_in("root", "p")
        self.both(f"{auth}/user/revoke", {"name": "u", "role": "r"})
        self.both(f"{auth}/role/delete", {"role": "r"})
        self.both(f"{auth}/user/delete", {"name": "u"})
        self.both(f"{auth}/user/list", {})
        self.both(f"{auth}/disable", {})
        for server in self.servers:
            server.fields = {}
        self.both("/v3/kv/range", {"key": b64("a")})

    def log_in(self, name, password):
        for server in self.servers:
            server.fields = {}
            token = server.post("/v3/auth/authenticate", {"name": name, "password": password})
            server.fields = {"Authorization": token.body["token"]}

    def test_locks_and_elections(self):
        for lease in ("16", "32"):
            self.both("/v3/lease/grant", {"ID": lease, "TTL": 600})
        lock = self.both("/v3/lock/lock", {"name": b64("l"), "lease": "16"}).body["key"]
        # etcd 3.4 loses the code on the way from its session.
        refused = self.servers[1].post("/v3/lock/lock", {"name": b64("l"), "lease": "404"})
        self.assertEqual((refused.status, refused.body["code"]), (404, 5))
        self.both("/v3/lock/unlock", {"key": lock})
        self.both("/v3/election/leader", {"name": b64("e")})
        won = self.both("/v3/election/campaign",
                        {"name": b64("e"), "lease": "32", "value": b64("one")}).body["leader"]
        self.both("/v3/election/leader", {"name": b64("e")})
        self.both_streams("/v3/election/observe", {"name": b64("e")}, 1)
        self.both("/v3/election/proclaim", {"leader": won, "value": b64("two")})
        self.both("/v3/election/proclaim", {"value": b64("two")}, texts=False)
        self.both("/v3/election/resign", {"leader": won})
        self.both("/v3/election/leader", {"name": b64("e")})

    def test_bad_requests(self):
        self.put("a")
        everywhere = "/v3/kv/range"
        for body in ("", " \n", "null", "{}", '{"key":""}', '{"key":null}'):
            self.both(everywhere, body)
        for body in ("{", "{]", "[]", '"text"', "7", "nonsense", '{"key":5}', '{"key":"!"}',
                     '{"key":"YQ==","limit":"many"}', '{"key":"YQ==","limit":5.5}',
                     '{"key":"YQ==","limit":"9223372036854775808"}',
                     '{"key":"YQ==","sort_order":"SIDEWAYS"}', '{"key":"YQ==","serializable":1}',
                     '{"key":{}}', '{"key":["YQ=="]}', '{"key":"YQ=="', '{"key" "YQ=="}',
                     "{'key':'YQ=='}", '{key:"YQ=="}', '{"key":"YQ==",}', '{"key":' * 10000,
                     '{"key":"YQ==","x":' + "[" * 10000 + "]" * 10000 + "}"):
            answer = self.both(everywhere, body, texts=False)
            self.assertEqual(answer.status, 400, body[:100])
            self.assertLess(len(answer.text), 2000)
        self.both(everywhere, {"key": b64("a")}, fields={"Content-Type": "text/plain"})
        self.both(everywhere, {"key": b64("a")}, fields={"Grpc-Timeout": "soon"})
        for size in (1_400_000, 1_600_000, 3 << 20):
            self.both("/v3/kv/put", {"key": b64("big"), "value": b64(b"x" * size)})

    def test_other_paths_and_methods(self):
        for method in ("GET", "PUT", "DELETE"):
            answers = [server.request(method, "/v3/kv/range") for server in self.servers]
            self.assertEqual([answer.status for answer in answers], [405, 501])
            self.assertEqual(answers[1].body["message"], answers[0].text.strip())
        for path in ("/v3/nonsense", "/v3/kv/range/", "/v3/", "/v3/kv", "/nonsense"):
            answers = [server.request("POST", path, "{}") for server in self.servers]
            self.assertEqual([answer.status for answer in answers], [404, 404], path)
        self.put("a")
        self.both("/v3beta/kv/range", {"key": b64("a")})
        newest = self.servers[1].post("/v3/kv/range", {"key": b64("a")})
        alias = self.servers[1].post("/v3alpha/kv/range", {"key": b64("a")})
        self.assertEqual(newest.objects, alias.objects)

    def test_deadline_of_a_stream(self):
        observed = [server.request("POST", "/v3/election/observe", {"name": b64("e")},
                                   {"Grpc-Timeout": "100m"}) for server in self.servers]
        # Etcd says it in either form, whichever of its two ends notices first: here and below.
        self.assertIn(observed[0].status, (504, 500))
        self.assertEqual(observed[1].status, 504)
        for answer in observed:
            self.assertIn("context deadline exceeded", answer.text)
        ended = [server.post("/v3/watch", {"create_request": {"key": b64("a")}},
                             fields={"Grpc-Timeout": "500m"}) for server in self.servers]
        theirs, ours = (answer.objects[-1]["error"] for answer in ended)
        self.assertIn(theirs["grpc_code"], (4, 2))
        self.assertEqual(theirs["message"], "context deadline exceeded")
        deadline_exceeded = {"grpc_code": 4, "http_code": 504, "http_status": "Gateway Timeout",
                             "message": "context deadline exceeded"}
        self.assertEqual({key: ours[key] for key in theirs}, deadline_exceeded)

    def test_origins(self):
        page = {"Origin": "http://page"}
        for method, path in (("POST", "/v3/kv/range"), ("GET", "/health"), ("GET", "/nonsense"),
                             ("OPTIONS", "/v3/kv/put"), ("OPTIONS", "/nonsense")):
            answers = [server.request(method, path, "{}" if method == "POST" else None, page)
                       for server in self.servers]
            self.assertEqual(answers[0].status, answers[1].status)
            for field in ("origin", "methods", "headers"):
                name = f"access-control-allow-{field}"
                self.assertEqual(answers[0].fields[name], answers[1].fields[name])


if __name__ == "__main__":
    SERVER = sys.argv[sys.argv.index("--server") + 1]
    unittest.main(argv=sys.argv[:1], verbosity=2)
