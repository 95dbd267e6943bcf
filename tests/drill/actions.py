"""The table of the drill: faults, and what operators do. An action is one function.

After each, the cluster must become healthy and pass all checks. `drill.endure()` lets the clients
work during a fault, and runs the checks if `stele status` says healthy even then."""

import contextlib
import datetime
import json
import secrets
import shutil
import signal
import subprocess
import threading
import time

import slow_syncs
from checks import expect_one_holder, expect_state
from secure_members import Repeater
from site_under_test import USERS, wait_until
from workload import LOG

ACTIONS = {}
# Actions that the product does not survive yet, each with a part of the failure's text.
KNOWN_FAILURES = {}


def action(function):
    ACTIONS[function.__name__] = function
    return function


@action
def kill(drill, _site):
    member = drill.any_member()
    member.end()
    drill.endure()
    member.start()


@action
def kill_all(_drill, site):
    for member in site.members:
        member.end()
    for member in site.members:
        member.start()


@action
def pause(drill, _site):
    member = drill.any_member()
    member.process.send_signal(signal.SIGSTOP)
    drill.endure()
    member.process.send_signal(signal.SIGCONT)


@action
def partition(drill, _site):
    with drill.any_member().host.cut_off():
        drill.endure()


@contextlib.contextmanager
def delayed_syncs(site, members, seconds):
    for member in members:
        slow_syncs.set_delay(site.root, member.process.pid, seconds)
    yield
    for member in members:
        slow_syncs.set_delay(site.root, member.process.pid, 0)


@action
def slow_disks(drill, site):
    with delayed_syncs(site, drill.random.choice([[drill.any_member()], site.members]), 0.3):
        drill.endure()


@action
def hang_a_disk(drill, site):
    member = drill.any_member("leader", "follower")
    with delayed_syncs(site, [member], 1000):
        member.wait_for_log("out of service", member.log().count("out of service") + 1)
        drill.endure()


@action
def kill_all_with_a_slow_disk(drill, site):
    with delayed_syncs(site, [drill.any_member("leader", "follower")], 2):
        drill.endure()
        kill_all(drill, site)


@action
def kill_a_slow_member_after_a_restart(drill, site):
    slow = drill.any_member("leader", "follower")
    other = next(member for member in site.members if member is not slow)
    record = slow.data_dir / "member/boot"
    before = record.read_bytes()
    slow_syncs.set_delay(site.root, slow.process.pid, 2, thread="wal")
    other.stop()
    other.start()
    slow.wait_until("recorded that start", lambda: record.read_bytes() != before)
    slow.end()
    slow.start().ready()
    assert "quarantine" not in slow.log(), "an intact member has entered quarantine"


@action
def fill_a_disk(drill, _site):
    filler = drill.any_member().host.disk / "filler"
    subprocess.run(["cp", "--sparse=never", "/dev/zero", filler], capture_output=True, check=False)
    drill.endure()
    filler.unlink()


@action
def overwrite_most_of_the_quota(drill, site):
    for number in range(72):
        value = drill.random.randbytes(1 << 20)
        wait_until("a large value fits", lambda: site.run(
            drill.load.files, "put", f"/drill/large/{number % 24}", stdin=value)[0] == 0, limit=30)
        if number % 3 == 0:
            site.as_root("compaction", "--physical", site.revision())
    site.admin("del", "--prefix", "/drill/large/")
    site.as_root("compaction", site.revision())
    site.admin("defrag", "--cluster")


@action
def wrong_clock(drill, site, offset_s=None):
    member = drill.any_member("leader", "follower")
    member.stop()
    member.start(environment=drill.clock(offset_s or drill.random.choice([-1800, 1800]))).ready()
    if offset_s:
        (own,) = [each["id"] for each in site.status()["members"] if each["name"] == member.name]
        site.admin("move-leader", own)
    site.admin("put", "/drill/heartbeat", "x", members=[member])
    drill.endure()
    member.stop()
    member.start().ready()


@action
def wipe_a_disk(drill, site):
    member = drill.any_member()
    member.wipe()
    drill.endure()
    site.join(member)


@action
def wipe_a_disk_whose_unit_has_init(drill, site):
    member = drill.any_member()
    member.wipe()
    member.start("--init").ready().stop()
    site.join(member)
    assert site.keys(LOG, member), "the host serves an empty store"


@action
def roll_a_disk_back(drill, site):
    member = drill.any_member()
    member.stop()
    image = shutil.copytree(member.data_dir, site.root / "image", symlinks=True)
    member.start().ready()
    drill.endure()
    member.wipe()
    shutil.move(image, member.data_dir)
    member.start()


@action
def start_a_clone(drill, site):
    member, clone = drill.any_member(), site.new_member()
    member.stop()
    shutil.copytree(member.data_dir, clone.data_dir, symlinks=True)
    member.start().ready()
    clone.start(f"--name={member.name}")
    drill.endure()
    clone.wipe()


@action
def put_back_an_image_while_a_voter_is_down(drill, site):
    imaged, resting = site.with_role("follower")[:2]
    (leader,) = site.with_role("leader")
    image = site.root / "image"
    imaged.process.send_signal(signal.SIGSTOP)
    shutil.copytree(imaged.data_dir, image, symlinks=True)
    imaged.process.send_signal(signal.SIGCONT)
    resting.stop()
    wait_until("a write succeeds", drill.load.write)
    imaged.wipe()
    shutil.move(image, imaged.data_dir)
    wait_until("the leader steps down", lambda: not json.loads(site.admin(
        "endpoint", "status", "-w", "json", members=[leader]))[0]["Status"].get("leader"))
    imaged.start()
    resting.start()


@action
def let_the_spare_replace_a_voter(drill, site):
    (spare,) = site.with_role("spare")
    member = drill.any_member("leader", "follower")
    member.end()
    site.admin("cluster", "set", "--replace-after=5s")
    wait_until("the spare votes", lambda: spare in site.with_role("leader", "follower"))
    site.admin("cluster", "set", "--replace-after=1h")
    member.start()


@action
def force_a_survivor_and_start_the_others(drill, site):
    drill.load.stop()
    survivor = drill.any_member("leader")
    lost = [each for each in site.members if each is not survivor]
    for member in lost:
        member.end()
    survivor.stop()  # a kill could lose writes that only the others had synced
    survivor.start("--force-new-cluster").ready()
    for member in lost:
        member.start()
    wait_until("a member refuses or serves", lambda: any(
        each.has_exited() or each.is_ready() for each in lost))
    assert not any(each.is_ready() for each in lost), "the old cluster serves too"
    for member in lost:
        member.wipe()
    survivor.stop()
    survivor.start().ready()
    site.admin("backup", "enable", site.url, "--take-over", members=[survivor])
    site.members = [survivor]
    for member in lost:
        site.members.append(site.join(member))
    drill.load.start()


@action
def move_to_new_addresses(drill, site):
    for member in site.members:
        member.stop()
        member.host.take_new_address()
        member.address = f"{member.host.address}:2379"
    addresses = ",".join(member.address for member in site.members)
    for member in site.members:
        member.start(f"--join={addresses}")
    for member in site.members:
        member.ready()
    site.await_health()
    for user in USERS:
        site.admin("cert", "renew", site.root / user, f"--endpoints={addresses}")
    drill.load.start()


@action
def rotate_the_cas(drill, site):
    def renew(_):
        for user in USERS:
            site.run(site.root / user, "cert", "renew", site.root / user)
    with Repeater(renew, pause=1):
        site.admin("cert", "rotate-ca")
    kill_all(drill, site)  # open connections would hide a certificate that does not fit


@action
def lose_a_certificate(drill, site):
    drill.finalize()
    user = f"user-{drill.random.getrandbits(32)}"
    lost, new = site.root / f"{user}-lost", site.root / f"{user}-new"
    site.admin("cert", "issue", user, "--role=app", f"--out={lost}")
    if site.as_root("cert", "revoke", lost)[0] != 0:  # a release without that command
        site.admin("user", "delete", user)
        site.admin("cert", "forget", user)
    site.admin("cert", "issue", user, "--role=app", f"--out={new}")
    site.admin("cert", "forget", user)  # or a rotation would wait for it
    site.shut_out.append(lost)


@action
def upgrade(drill, _site):
    """Goes back first, if the cluster can. Otherwise this is a rolling restart."""
    drill.roll(*filter(None, [drill.way_back, drill.options.server]))


def switch_to(drill, site, members, others):
    """Promotes `members`, with a member of either side killed at a random moment."""
    def follow(side, *words):
        return site.as_root("follow", *words, members=side)

    def is_promoted():
        said = follow(members, "status", "-w", "json")[1]
        return said.startswith("{") and json.loads(said)["phase"] == "promoted"

    site.admin("follow", "status", members=members)
    victim = drill.random.choice(members + others)
    killer = threading.Timer(drill.random.uniform(0, 0.6), victim.end)
    killer.start()
    follow(members, "promote", "--ignore-clients")
    killer.join()
    victim.start().ready()
    wait_until("the promotion succeeds",
               lambda: follow(members, "promote", "--ignore-clients")[0] == 0 or is_promoted())
    site.admin("put", "/drill/switch", "new side", members=members)
    # The other side may refuse the write or pass it on, but must not keep it for itself.
    if site.as_root("put", "/drill/switch", "old side", members=others)[0] == 0:
        assert "old side" in site.admin("get", "/drill/switch", members=members), "two sides write"


def restart_following(members, source):
    """A rolling restart with the flags for `source`, or without any."""
    for member in members:
        member.stop()
        member.flags = [flag for flag in member.flags if not flag.startswith("--follow")]
        member.flags += follow_flags(source) if source else []
        member.start().ready()


def follow_flags(source):
    files = source[0].root_files
    return ["--follow=" + ",".join(f"https://{each.address}" for each in source),
            f"--follow-cacert={files}/ca.crt", f"--follow-cert={files}/client.crt",
            f"--follow-key={files}/client.key"]


@action
def switch_to_a_standby_and_back(drill, site):
    drill.finalize()
    standby = site.new_member()
    standby.flags += follow_flags(site.members)
    standby.start("--init").ready()
    site.admin("quota", "set", "--prefix=/drill/small/", "--bytes=10", members=[standby])
    switch_to(drill, site, [standby], site.members)
    acknowledged = dict(drill.load.acknowledged)
    expect_state(site.keys(LOG, standby), drill.load, acknowledged)
    restart_following(site.members, [standby])
    drill.endure()
    switch_to(drill, site, site.members, [standby])
    site.admin("follow", "finish")
    standby.wipe()
    restart_following(site.members, None)


@action
def restore_beside_production(drill, site):
    copy = site.restore(f"--archive-id={site.restorable()['archive_id']}", "--to=latest")
    copy.start("--init").ready()
    site.admin("put", f"{LOG}practice", "x", members=[copy])
    drill.endure()
    copy.wipe()


@action
def practise_a_restore(drill, site):
    site.restorable()
    before = set(site.archive.glob("*/checkpoints"))
    copy = site.restore("--drill")
    copy.start("--init").ready()
    site.admin("put", f"{LOG}practice", "x", members=[copy])
    drill.endure()
    copy.stop()
    assert set(site.archive.glob("*/checkpoints")) == before, "the practice wrote to the URL"
    copy.wipe()


@action
def damage_the_archive(drill, site):
    chunks = sorted(site.archive.glob(f"{site.restorable()['archive_id']}/chunks/*"))
    drill.random.choice(chunks).write_bytes(b"")
    site.admin("backup", "now")
    site.admin("backup", "enable", site.url, "--accept-loss")  # the oldest checkpoint may be lost
    wait_until("a write is acknowledged", drill.load.write)


@action
def change_the_backup_key(_drill, site):
    site.admin("put", "/drill/before-the-key", "old")
    revision = site.restorable()["newest_revision"]
    site.admin("put", "/drill/before-the-key", "new")
    site.as_root("compaction", site.revision())
    site.key.write_text(secrets.token_hex(32))
    site.admin("backup", "enable", site.url)
    assert "old" in site.admin("backup", "get", site.url, f"--key-file={site.key}",
                               "/drill/before-the-key", f"--at={revision}")


def lose_everything(drill, site, report, point="latest"):
    """Restores the point. Only writes after the reported one may be lost."""
    for member in site.members:
        member.wipe()
    drill.load.stop()
    site.bootstrap(site.restore(f"--archive-id={report['archive_id']}", f"--to={point}"))
    site.admin("backup", "enable", site.url, "--take-over")
    drill.load.acknowledged = {key: at for key, at in drill.load.acknowledged.items()
                               if at <= report["newest_revision"]}


@action
def restore_after_total_loss(drill, site, report=None, point="latest"):
    lose_everything(drill, site, report or site.restorable(), point)
    for user in USERS:
        shutil.rmtree(site.root / user)
        site.as_root("cert", "forget", user)  # the CAs are back, so a rotation would wait for it
    site.issue_certificates()
    drill.load.start()


@action
def keep_certificates_after_total_loss(drill, site):
    site.admin("backup", "enable", site.url, "--include-cas")
    lose_everything(drill, site, site.restorable())
    wait_until("the old certificate works", lambda: site.run(
        drill.load.files, "get", LOG, members=site.members)[0] == 0, limit=10)
    move_to_new_addresses(drill, site)


@action
def restore_twice(drill, site):
    report = site.restorable()
    restore_after_total_loss(drill, site, report)
    drill.endure()
    seen = site.revision()
    restore_after_total_loss(drill, site, report)
    assert site.revision() > seen, "revisions are used again"


@action
def restore_after_a_practice(drill, site):
    restore_beside_production(drill, site)
    acknowledged = dict(drill.load.acknowledged)
    site.restorable()
    expect_state(site.restored_keys(LOG, "--to=latest"), drill.load, acknowledged)


@action
def restore_a_time_after_a_wrong_clock(drill, site):
    wrong_clock(drill, site, 1800)
    wait_until("a write is acknowledged", drill.load.write)
    acknowledged = dict(drill.load.acknowledged)
    point = datetime.datetime.now(datetime.timezone.utc).strftime("%FT%TZ")
    time.sleep(1)  # the point includes its whole second, and the archive needs a write after it
    wait_until("a write is acknowledged", drill.load.write)
    archive = f"--archive-id={site.restorable()['archive_id']}"
    expect_state(site.restored_keys(LOG, archive, f"--to={point}"), drill.load, acknowledged)


@action
def replace_the_backup_key(drill, site):
    key = site.key.read_text()
    site.key.write_text(secrets.token_hex(32))
    drill.endure()
    site.key.write_text(key)


@action
def stop_the_supervisor_of_a_leader(drill, site):
    journal = site.root / "leaders"
    journal.write_text("")
    words = ["elect", f"/drill/{secrets.token_hex(4)}", "--ttl=5s", "--again", "--", "sh", "-c",
             '(while :; do echo "$STELE_FENCING_TOKEN" >>"$0"; sleep 0.1; done); true', journal]

    def await_leaders(count):
        wait_until("a new leader runs", lambda: len(set(journal.read_text().split())) >= count)

    with contextlib.ExitStack() as running:
        first = drill.load.spawn("first-leader", words)
        running.callback(first.end)
        await_leaders(1)
        second = drill.load.spawn("second-leader", words)
        running.callback(second.end)
        first.process.send_signal(signal.SIGSTOP)
        await_leaders(2)
        first.process.send_signal(signal.SIGCONT)
        second.process.kill()
        await_leaders(3)
    expect_one_holder(journal)


@action
def roll_out_a_good_and_a_bad_value(drill, site):
    name = secrets.token_hex(4)
    prefix, starts = f"/drill/{name}/", site.root / f"starts-{name}"
    site.admin("role", "grant-permission", "app", "--prefix", "readwrite",
               f"/stele/rollouts/{name}/")
    site.admin("put", prefix + "pool", "1")
    words = ["exec", "--prefix", prefix, "--rollout", name, "--min-healthy=2s", "--", "sh", "-c",
             'echo "$POOL" >>"$0"; test "$POOL" != bad && sleep 600', starts]
    with contextlib.ExitStack() as running:
        for number in range(3):
            running.callback(drill.load.spawn(f"replica-{number}", words).end)
        wait_until("the replicas run", lambda: "3 of 3" in site.admin("rollout", "status", name))
        for value, expected in ("2", 0), ("bad", 1):
            code, said = site.run(drill.load.files, "apply", "-f", "-", "--prefix", prefix,
                                  "--rollout", name, stdin=f"pool: {value}".encode())
            assert code == expected, said
        with drill.any_member().host.cut_off():
            drill.endure()
    assert starts.read_text().split() == [*"111222", "bad", "2"], starts.read_text()


@action
def cut_off_a_script_that_holds_a_lock(drill, site):
    journal = site.root / "script-holders"
    journal.write_text("")
    words = ["lock", "--ttl=3", "/drill/script", "--", "sh", "-c",
             '(while :; do echo "$ETCD_LOCK_REV" >>"$0"; sleep 0.1; done); true', journal]
    host = site.new_host()
    site.callback(drill.load.spawn("first-script", words, host.wrap).end)
    wait_until("the script runs", journal.read_text)
    with host.cut_off():
        second = drill.load.spawn("second-script", words)
        site.callback(second.end)
        wait_until("the lock has moved", lambda: len(set(journal.read_text().split())) == 2)
        drill.endure()
        second.end()
    expect_one_holder(journal)
