// Something that an operator should know, and the kinds that there are. Scripts and alerts match on
// the kind, so a name never changes.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace stele::status {

// The texts are safe to print.
struct Finding {
  std::string kind;
  std::string subject;  // usually a member; empty for the whole cluster
  std::string text;
  std::string fix;
  bool is_problem = true;  // false: worth knowing, but the cluster can still be healthy
};

struct KindRow {
  enum Severity : std::uint8_t { kProblem, kNote };
  // Only what a member can find by itself is in its metrics.
  enum Finder : std::uint8_t { kMember, kClient };

  std::string_view name;
  Severity severity;
  Finder finder;
};

// docs/findings.md is generated from these rows and their comments. To rewrite it, run
// tests/stele/status/finding_kinds_test.py with STELE_WRITE_DOCS=1 in the environment.
inline constexpr auto kKinds = std::to_array<KindRow>({
    // No member answers.
    // Action: Check `--endpoints`, and start the members.
    // Alert: SteleInsufficientMembers
    {"no-answer", KindRow::kProblem, KindRow::kClient},
    // The login or the TLS handshake of this command fails.
    // Action: Correct its user or certificates. The cluster may be healthy.
    {"access-refused", KindRow::kProblem, KindRow::kClient},
    // A linearizable read fails, or fewer than a majority of the voters are in service.
    // Action: Start and connect a majority, or see a lost quorum
    // (recovery.md#runbook-a-lost-quorum).
    // Alert: SteleNoLeader
    {"no-quorum", KindRow::kProblem, KindRow::kClient},
    // A member does not answer.
    // Action: Start or replace (recovery.md#runbook-a-lost-member) it. If it runs, see Prometheus's
    // page of targets.
    // Alert: SteleMembersDown
    {"member-down", KindRow::kProblem, KindRow::kClient},
    // The leader reaches a member, and your host does not. It may still be catching up, so it does
    // not count towards "can lose".
    // Action: Wait, or give another address with `--endpoints`.
    // Alert: SteleMembersDown
    {"member-unreachable", KindRow::kProblem, KindRow::kClient},
    // A member was added and has never started.
    // Action: Start or remove it.
    // Alert: SteleMembersDown
    {"member-unstarted", KindRow::kProblem, KindRow::kClient},
    // Two separate stores have the same member ID.
    // Action: Keep one, and add the other hosts to it.
    // Alert: SteleDuplicateStore
    {"duplicate-store", KindRow::kProblem, KindRow::kClient},
    // A member knows no leader.
    // Action: Check its peer URL and network.
    // Alert: SteleNoLeader
    {"cut-off", KindRow::kProblem, KindRow::kMember},
    // A member refuses its clients (failures.md#out-of-service).
    // Action: End the cause that it names.
    // Alert: SteleOutOfService
    {"out-of-service", KindRow::kProblem, KindRow::kMember},
    // A member is more than 10,000 entries behind.
    // Action: Check its disk and network, or reduce writes.
    // Alert: SteleApplyLags
    {"behind", KindRow::kProblem, KindRow::kMember},
    // A member has applied nothing for 7 s although work waits.
    // Action: Check its disk, and look for a large delete.
    // Alert: SteleApplyLags
    {"apply-stalled", KindRow::kProblem, KindRow::kMember},
    // A WAL sync has not returned for 30 s, or for 7 s if the member has no leader or is out of
    // service; the member then counts as lost. Or a flush has made no progress for 7 s.
    // Action: Look for I/O errors with `dmesg`, and replace the member if its disk does not
    // recover.
    // Alert: SteleDiskHangs
    {"disk-hung", KindRow::kProblem, KindRow::kMember},
    // A disk is short of space or inodes, or a disk quota is reached.
    // Action: Free disk space (maintenance.md#runbook-a-full-disk).
    // Alert: SteleDiskShort
    {"disk-full", KindRow::kProblem, KindRow::kMember},
    // Clients have used up a member's connections, or its memory for responses, calls, watches or
    // leases.
    // Action: Find the client with `stele top` and `stele watchers`, or raise the member's limit of
    // memory or open files (limits.md).
    // Alert: SteleBudgetFull
    {"budget-full", KindRow::kProblem, KindRow::kMember},
    // A store uses more than 80 % of its quota.
    // Action: Delete keys and compact, or raise the quota (maintenance.md#quota-and-alarms).
    // Alert: SteleQuotaNearlyReached
    {"store-quota", KindRow::kProblem, KindRow::kMember},
    // A store has reached its quota.
    // Action: Make room, and disarm the alarm (maintenance.md#quota-and-alarms).
    // Alert: SteleAlarm
    {"nospace-alarm", KindRow::kProblem, KindRow::kMember},
    // There is a CORRUPT alarm.
    // Action: Replace the member (repair.md), and disarm the alarm.
    // Alert: SteleAlarm
    {"corrupt-alarm", KindRow::kProblem, KindRow::kMember},
    // A member repairs itself (repair.md#quarantine).
    // Action: Wait, if the others are a majority.
    // Alert: SteleQuarantine
    {"quarantine", KindRow::kProblem, KindRow::kMember},
    // A member has refused one with another history.
    // Action: Remove no data, and choose a side (repair.md#history-conflicts).
    // Alert: SteleHistoryConflict
    {"history-conflict", KindRow::kProblem, KindRow::kMember},
    // No majority has confirmed a member's data in 60 state checks, which run every second during
    // writes.
    // Action: Compare the members' hashes, and read their logs.
    // Alert: SteleUnchecked
    {"unchecked", KindRow::kProblem, KindRow::kMember},
    // A member's certificate expires within 7 days. One that renews itself counts only when it has
    // expired.
    // Action: Replace it (security.md#rotate-certificates). Silence the alert if yours are
    // short-lived.
    // Alert: SteleCertificateEnds
    {"certificate-expiry", KindRow::kProblem, KindRow::kMember},
    // Authentication is off by accident, or an adoption is unfinished.
    // Action: Turn it on (secure_cluster.md#if-authentication-is-off), or finish the adoption
    // (secure_cluster.md).
    // Alert: SteleUnprotected
    {"unprotected", KindRow::kProblem, KindRow::kMember},
    // A member was removed or replaced by a spare, and its disk had the keys of the cluster's CAs.
    // Action: Rotate the CAs (certificates.md#rotate-the-cas), unless a replaced machine will
    // return.
    // Alert: SteleKeysExposed
    {"ca-exposed", KindRow::kProblem, KindRow::kMember},
    // A silent voter has not been replaced by a spare (membership.md#spares) yet.
    // Action: Wait, or remove the obstacle that is named.
    // Alert: SteleMembersDown
    {"voter-silent", KindRow::kProblem, KindRow::kMember},
    // Replacement is on, and there is no healthy spare.
    // Action: Start the spare, or add a member.
    // Alert: SteleNoSpare
    {"no-spare", KindRow::kProblem, KindRow::kMember},
    // The archive (backup.md#continuous-backup) lags by more than three intervals and 2 s.
    // Action: Repair the storage or the access to it.
    // Alert: SteleBackupLags
    {"backup-lag", KindRow::kProblem, KindRow::kMember},
    // The restore test fails, or a member cannot use the archive.
    // Action: Correct that, and confirm it with `stele backup now`.
    // Alert: SteleBackupAtRisk
    {"backup-at-risk", KindRow::kProblem, KindRow::kMember},
    // Root's password or the backup is not what the Helm chart declares.
    // Action: Follow the message, and see the chart (helm.md).
    // Alert: SteleChartDrift
    {"drift", KindRow::kProblem, KindRow::kMember},
    // Following another cluster has a problem, such as a lost source.
    // Action: Look up the message (following.md#problems).
    // Alert: SteleFollowerHasProblem
    {"follow", KindRow::kProblem, KindRow::kMember},
    // The copy of the source is not complete.
    // Action: Wait. `stele follow status` shows the progress.
    // Alert: SteleFollowerHasNoCopy
    {"follow-copy", KindRow::kProblem, KindRow::kMember},
    // A WAL sync takes 50 ms, or one has not returned for 1 s and for twice the usual time.
    // Action: Use a faster or a dedicated disk.
    // Alert: SteleSlowDisk
    {"slow-disk", KindRow::kNote, KindRow::kMember},
    // A thread that serves requests waits for a core half of the time, or runs 90 % of the time.
    // Action: Look for other programs, a low CPU limit, and busy clients in `stele top`.
    // Alert: SteleCpuOverloaded
    {"slow-cpu", KindRow::kNote, KindRow::kMember},
    // Two pings in a row between members take 50 ms. The alert stays off if all are equally far
    // apart.
    // Action: Check the route.
    // Alert: SteleSlowNetwork
    {"slow-network", KindRow::kNote, KindRow::kClient},
    // Two members reach others, but not each other. Only one of them counts towards "can lose".
    // Action: Check the network and the firewall between their peer URLs.
    {"link-cut", KindRow::kNote, KindRow::kClient},
    // A member cannot dial another, and uses the connection that the other has dialled. Both serve
    // and vote.
    // Action: Check the firewalls, the name resolution and the certificates in that direction.
    {"link-one-way", KindRow::kNote, KindRow::kClient},
    // A watcher is behind, or the member delays writes (internals/watch_and_lease.md#overload) for
    // its watchers. The alert needs a lag of 100,000 revisions.
    // Action: Find the client with `stele watchers`.
    // Alert: SteleWatcherLags
    {"slow-watchers", KindRow::kNote, KindRow::kMember},
    // A repair has set data aside (repair.md#data-that-is-set-aside).
    // Action: Save it if you need it, then remove it.
    // Alert: SteleDataSetAside
    {"set-aside", KindRow::kNote, KindRow::kMember},
    // A background task, such as the renewal of certificates, has failed for 20 s.
    // Action: Remove the cause that the finding names.
    // Alert: SteleTaskFailing
    {"task-failing", KindRow::kNote, KindRow::kMember},
    // A quota (maintenance.md#quotas-for-prefixes-and-users) has refused a request in the last five
    // minutes.
    // Action: Raise it, or reduce the use.
    {"quota-refusing", KindRow::kNote, KindRow::kMember},
    // A certificate that does not renew itself expires within 30 days.
    // Action: Replace it.
    {"certificate-ageing", KindRow::kNote, KindRow::kMember},
    // An issued certificate has expired or will soon.
    // Action: Renew or forget it (certificates.md#renew-it).
    // Alert: SteleClientCertificateEnds
    {"client-certificates", KindRow::kNote, KindRow::kMember},
    // The CAs are being rotated.
    // Action: Wait.
    {"ca-rotation", KindRow::kNote, KindRow::kMember},
    // Replacement by spares is on hold.
    // Action: End the hold after the maintenance.
    {"replacement-hold", KindRow::kNote, KindRow::kMember},
    // A replica of a rollout (delivery.md) runs other values than the stored ones, is failing or is
    // lost. The user must be allowed to read all rollouts and their keys.
    // Action: See why with `stele rollout status`.
    {"rollout", KindRow::kNote, KindRow::kClient},
    // The files of a `stele render` (programs.md#rendered-files) do not have the present keys and
    // services, or their reload has failed. The metric does not have this kind.
    // Action: See why in the log of that command.
    {"stale-file", KindRow::kNote, KindRow::kClient},
    // A service (discovery.md#states) that the user may read has instances that should serve, and
    // none is ready. Its alert reads the metrics of `stele service serve`.
    // Action: See why with `stele service list --all`.
    // Alert: SteleServiceDown
    {"service-down", KindRow::kNote, KindRow::kClient},
    // The members run different versions.
    // Action: Upgrade (upgrading.md) the others.
    {"mixed-versions", KindRow::kNote, KindRow::kClient},
    // The upgrade is not finalized.
    // Action: Finalize it (upgrading.md#finalize) to keep the release.
    {"not-finalized", KindRow::kNote, KindRow::kMember},
});

// A name that is not in kKinds does not compile.
struct Kind {
  // NOLINTNEXTLINE(google-explicit-constructor)
  consteval Kind(const char* name)
      : row(*std::ranges::find(kKinds, std::string_view(name), &KindRow::name)) {}

  KindRow row;
};

inline Finding Found(Kind kind, std::string subject, std::string text, std::string fix) {
  return {std::string(kind.row.name), std::move(subject), std::move(text), std::move(fix),
          kind.row.severity == KindRow::kProblem};
}

}  // namespace stele::status
