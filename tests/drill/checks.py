"""What must hold whenever `stele status` says healthy. Each check judges by the outcome."""

import json
import secrets
import ssl
import urllib.request

from gateway_client import b64
from site_under_test import wait_until
from workload import LOG

CHECKS = {}


def check(function):
    CHECKS[function.__name__] = function
    return function


def expect_state(keys, load, acknowledged):
    lost = sorted(acknowledged.items() - keys.items())
    assert not lost, f"{len(lost)} acknowledged writes are missing, such as {lost[0]}"
    assert not keys.keys() - load.attempted, f"foreign keys: {keys.keys() - load.attempted}"


def expect_one_holder(journal):
    lines = journal.read_text().splitlines()
    assert lines and all(lines), "a holder had no revision, so it may have had no lock"
    holders = list(map(int, lines))
    assert holders == sorted(holders), "a lock had two holders"


@check
def writes(site, load):
    wait_until("a write is acknowledged", load.write)
    acknowledged = dict(load.acknowledged)
    for member in site.with_role("leader", "follower"):
        expect_state(site.keys(LOG, member), load, acknowledged)


@check
def watch(site, load):
    goal = site.revision()
    wait_until("the watch has caught up", lambda: max(load.watched()[-1], default=0) >= goal)
    revisions = list(load.acknowledged.values())
    for seen in filter(None, load.watched()):
        assert seen == sorted(set(seen)), "a watch repeated or reordered events"
        skipped = {each for each in revisions if seen[0] <= each <= seen[-1]} - set(seen)
        assert not skipped, f"a watch skipped the revisions {sorted(skipped)}"


@check
def lock(_site, load):
    before = load.journal.read_text()
    wait_until("a client holds the lock", lambda: load.journal.read_text() != before)
    expect_one_holder(load.journal)


@check
def render(site, load):
    value = secrets.token_hex(8)
    site.admin("put", "/drill/config/value", value)
    wait_until("the file is rendered",
               lambda: load.rendered.exists() and load.rendered.read_text() == value)


@check
def permissions(_site, load):
    load.intrude()
    assert not load.intrusions, f"{set(load.intrusions)} could write"


@check
def quota(site, load):
    wait_until("the quota refuses", lambda: "quota exceeded" in site.run(
        load.files, "put", "/drill/small/key", "value")[1])


@check
def etcdctl(site, load):
    """etcd's client sends its calls to all endpoints in turn, so also to the spare."""
    wait_until("etcdctl takes a lock", lambda: site.run(
        load.files, "30", "etcdctl", "lock", f"/drill/{secrets.token_hex(4)}", "true",
        program="timeout", members=site.with_role("spare"))[0] == 0, limit=30)


@check
def gateway(site, load):
    tls = ssl.create_default_context(cafile=load.files / "ca.crt")
    tls.load_cert_chain(load.files / "client.crt", load.files / "client.key")
    request = urllib.request.Request(
        f"https://{site.with_role('leader')[0].address}/v3/kv/range",
        json.dumps({"key": b64("/drill/config/value"), "serializable": True}).encode(),
        {"Content-Type": "application/json"})
    with urllib.request.urlopen(request, context=tls, timeout=30) as response:
        assert json.load(response)["kvs"]


@check
def restore(site, load):
    report = site.restorable()
    point = report["newest_revision"]
    keys = site.restored_keys(LOG, f"--archive-id={report['archive_id']}", f"--to={point}")
    acknowledged = dict(load.acknowledged)
    expect_state(keys, load, {key: at for key, at in acknowledged.items() if at <= point})
    assert max(keys.values()) <= point, "the restore went beyond its point"
