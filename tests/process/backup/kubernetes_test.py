"""A deleted namespace is brought back under a running kube-apiserver, after two compactions.

usage: kubernetes_test.py --server STELED
"""

import shutil
import sys
import unittest

from api_server import ApiServer
from archive_case import ArchiveCase, revision_of

NAMESPACE = "/api/v1/namespaces/shop"
OBJECTS = {
    "configmaps": {"data": {"pool": "20"}},
    "secrets": {"stringData": {"password": "example"}},
    "pods": {"spec": {"containers": [{"name": "web", "image": "web:1"}]}},
}


@unittest.skipUnless(shutil.which("kube-apiserver"), "needs Kubernetes; see ./dev test --long")
class KubernetesTest(ArchiveCase):
    def objects(self, api):
        """Lists from the watch cache, which must have seen the revert."""
        lists = {kind: api.call("GET", f"{NAMESPACE}/{kind}?resourceVersion=0")[1]
                 for kind in OBJECTS}
        found = {kind: each["items"] for kind, each in lists.items()}
        for item in sum(found.values(), []):
            del item["metadata"]["resourceVersion"]
        return found

    def test_a_deleted_namespace_comes_back(self):
        member, *_ = self.bootstrap(3)
        self.enable(member, "--interval=10s")
        api = ApiServer(self.root / "api", member, "--etcd-compaction-interval=2s")
        self.addCleanup(api.end)
        api.await_ready()
        api.call("POST", "/api/v1/namespaces", {"metadata": {"name": "shop"}})
        for kind, body in OBJECTS.items():
            created = api.call("POST", f"{NAMESPACE}/{kind}", {"metadata": {"name": "a"}, **body})
            self.assertEqual(created[0], 201, created)
        member.wait_until("lists the objects", lambda: all(self.objects(api).values()))
        before, revision = self.objects(api), revision_of(member)

        # What the namespace controller does.
        _, namespace = api.call("DELETE", NAMESPACE)
        for kind in OBJECTS:
            api.call("DELETE", f"{NAMESPACE}/{kind}")
        api.call("PUT", f"{NAMESPACE}/finalize", {**namespace, "spec": {}})
        self.assertEqual(api.call("GET", NAMESPACE)[0], 404)
        for _ in range(2):
            newest = revision_of(member)
            member.wait_until("was compacted", lambda at=newest: int(
                member.call("stele/report").get("compact_revision", 0)) > at)

        self.assertIn("deleted", self.ask_ok(member, "history", "/registry/pods/shop/a").stdout)
        self.ask_ok(member, "revert", "/registry/namespaces/shop", "--to", revision, "--yes")
        for kind in OBJECTS:
            self.ask_ok(member, "revert", "--prefix", f"/registry/{kind}/shop/", "--to", revision,
                        "--yes")
        member.wait_until("lists the objects again", lambda: self.objects(api) == before)
        self.assertEqual(api.call("GET", NAMESPACE)[1]["status"]["phase"], "Active")
        self.assertEqual(api.call("DELETE", f"{NAMESPACE}/configmaps/a")[0], 200)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[3:])
