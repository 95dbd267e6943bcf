#include "src/stele/config/change_plan.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/server_errors.h"
#include "src/stele/config/own_records.h"

namespace stele::client {
namespace {

// Bounds the memory of a plan. The server's limit on a request is usually far lower.
constexpr std::size_t kPlannedBytesMax = std::size_t{256} << 20U;
constexpr std::size_t kBatchedBytesMax = std::size_t{1} << 30U;
constexpr char kLongerPrefixAdvice[] = "; use a longer prefix to change fewer keys";

absl::Status TooLarge(absl::string_view why) {
  return absl::ResourceExhaustedError(
      absl::StrCat("nothing was changed: ", why, kLongerPrefixAdvice));
}

void CompareModRevision(const KeyRange& range, etcdserverpb::Compare::CompareResult result,
                        std::int64_t revision, etcdserverpb::TxnRequest* txn) {
  etcdserverpb::Compare* const compare = txn->add_compare();
  compare->set_key(range.key);
  compare->set_range_end(range.end);
  compare->set_target(etcdserverpb::Compare::MOD);
  compare->set_result(result);
  compare->set_mod_revision(revision);
}

// Succeeds if no key of the range was written after `unchanged_since`. Without that revision, only
// the keys that the plan writes are compared.
etcdserverpb::TxnRequest TxnOf(const ChangePlan& plan,
                               std::optional<std::int64_t> unchanged_since) {
  etcdserverpb::TxnRequest txn;
  if (unchanged_since) {
    CompareModRevision(plan.range, etcdserverpb::Compare::LESS, *unchanged_since + 1, &txn);
  }
  for (const KeyChange& change : plan.changes) {
    const KeyRange key = KeyRange::One(change.key());
    // The compare of the range does not see a key that has been deleted.
    if (change.before) {
      CompareModRevision(key, etcdserverpb::Compare::EQUAL, change.before->mod_revision(), &txn);
    } else if (!unchanged_since) {
      CompareModRevision(key, etcdserverpb::Compare::EQUAL, 0, &txn);
    }
    if (change.after) {
      *txn.add_success()->mutable_request_put() =
          PutOf(change.key(), change.after->value(), {.lease = change.after->lease()});
    } else {
      *txn.add_success()->mutable_request_delete_range() = DeleteOf(key);
    }
  }
  return txn;
}

absl::Status ExplainCommitError(const absl::Status& status) {
  if (client::HasTooManyOperations(status)) {
    return TooLarge("the change has more keys than this server's --max-txn-ops");
  }
  if (client::IsRequestTooLarge(status)) {
    return TooLarge("the new values are larger than the server's --max-request-bytes");
  }
  if (absl::IsNotFound(status)) {
    return absl::AbortedError("nothing was changed: the lease of a key has just ended");
  }
  return status;
}

absl::StatusOr<etcdserverpb::TxnResponse> Send(const Caller& caller,
                                               const etcdserverpb::TxnRequest& txn,
                                               const std::string& message) {
  absl::StatusOr<etcdserverpb::TxnResponse> response =
      message.empty() ? CommitOrTxn(caller, txn, message) : Commit(caller, txn, message);
  if (absl::IsUnimplemented(response.status())) {
    return absl::FailedPreconditionError(
        "nothing was changed: this server is not Stele, and stores no message; leave it out");
  }
  if (!response.ok()) return ExplainCommitError(response.status());
  return response;
}

absl::Status Conflict(const ChangePlan& plan) {
  return absl::AbortedError(absl::StrCat(
      "nothing was changed: another client has changed the keys since revision ", plan.revision));
}

bool HasLease(const std::optional<mvccpb::KeyValue>& kv) { return kv && kv->lease() != 0; }

bool IsNeeded(const KeyChange& change, const KeyFilter& prunes) {
  if (!change.after) return prunes && prunes(change.key());
  return !change.before || change.before->value() != change.after->value();
}

// Whether another client's change makes the plan out of date.
bool Conflicts(const ChangePlan& plan, const KeyChange& other) {
  const bool is_only_leased =
      (!other.before || HasLease(other.before)) && (!other.after || HasLease(other.after));
  return (plan.guards_range && !is_only_leased &&
          !history::IsUnnamedOwnRecord(plan.range.key, other.key())) ||
         std::ranges::binary_search(plan.changes, other.key(), {}, &KeyChange::key);
}

// The newest revision, if no change after `since` conflicts with the plan.
absl::StatusOr<std::int64_t> Revalidate(const Caller& caller, const ChangePlan& plan,
                                        std::int64_t since) {
  RangeReader before(caller, plan.range, since);
  RangeReader now(caller, plan.range, 0);
  const absl::Status status = DiffKeys(&before, &now, [&plan](const KeyChange& other) {
    return Conflicts(plan, other) ? Conflict(plan) : absl::OkStatus();
  });
  if (absl::IsOutOfRange(status)) return Conflict(plan);  // compacted meanwhile
  if (!status.ok()) return status;
  return now.revision();
}

// A server raises the NOSPACE alarm for a request that exceeds its quota, so a check must not send
// one. A server that does not tell its quota is taken to have room.
bool ExceedsQuota(const Caller& caller, const ChangePlan& plan) {
  constexpr std::size_t kBytesPerPut = 256;  // what etcd and Stele add to the key and the value
  std::size_t cost = 0;
  for (const KeyChange& change : plan.changes) {
    if (change.after) cost += kBytesPerPut + change.key().size() + change.after->value().size();
  }
  const auto status = caller.client->Status(caller.options);
  return cost > 0 && status.ok() && status->dbsizequota() > 0 &&
         status->dbsize() + static_cast<std::int64_t>(cost) >= status->dbsizequota();
}

// Aborted: a compare has failed.
absl::StatusOr<std::int64_t> TryCommit(const Caller& caller, const ChangePlan& plan,
                                       std::optional<std::int64_t> unchanged_since) {
  const auto response = Send(caller, TxnOf(plan, unchanged_since), plan.message);
  if (absl::IsDeadlineExceeded(response.status()) || absl::IsUnavailable(response.status())) {
    return absl::UnknownError(
        absl::StrCat(response.status().message(),
                     "; the change may or may not have been made, so read the keys again"));
  }
  if (!response.ok()) return response.status();
  if (!response->succeeded()) return Conflict(plan);
  return response->header().revision();
}

}  // namespace

bool IsTooLargeForOneRevision(const absl::Status& status) {
  return absl::IsResourceExhausted(status) && absl::EndsWith(status.message(), kLongerPrefixAdvice);
}

absl::Status Planner::Add(KeyChange change) {
  if (change.before) bytes_ += change.before->ByteSizeLong();
  if (change.after) bytes_ += change.after->ByteSizeLong();
  plan_.changes.push_back(std::move(change));
  if (size_ == PlanSize::kBatches) {
    constexpr std::size_t kMemoryPerKey = 400;
    if (bytes_ + plan_.changes.size() * kMemoryPerKey <= kBatchedBytesMax) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        "nothing was changed: the change needs more than 1 GiB of memory; make it in parts, with "
        "longer prefixes");
  }
  if (plan_.changes.size() > kPlannedKeysMax) {
    return TooLarge(absl::StrCat("one revision can change at most ", kPlannedKeysMax, " keys"));
  }
  return bytes_ > kPlannedBytesMax ? TooLarge("the values are too large for one revision")
                                   : absl::OkStatus();
}

absl::Status Planner::Restore(const Caller& caller, KeyChange change, bool includes_leased) {
  if (!includes_leased && (HasLease(change.before) || HasLease(change.after))) {
    Skip(change.key());
    return absl::OkStatus();
  }
  const std::int64_t lease = change.after ? change.after->lease() : 0;
  if (!lease_exists_.contains(lease)) {
    STELE_TRY_ASSIGN(const auto found,
                     caller.client->LeaseTimeToLive(lease, /*keys=*/false, caller.options));
    lease_exists_[lease] = found.ttl() >= 0;
  }
  if (lease_exists_[lease]) return Add(std::move(change));
  Skip(change.key());
  return absl::OkStatus();
}

bool Planner::Omits(const std::string& key) {
  const bool omits = history::IsUnnamedOwnRecord(plan_.range.key, key);
  plan_.omits_own_records |= omits;
  return omits;
}

ChangePlan Planner::Finish(std::int64_t revision, std::int64_t key_count) {
  plan_.revision = revision;
  plan_.key_count = key_count;
  return std::move(plan_);
}

absl::StatusOr<ChangePlan> PlanRevert(const Caller& caller, const KeyRange& range,
                                      std::int64_t revision, bool includes_leased, PlanSize size) {
  Planner planner(range, size);
  RangeReader current(caller, range, 0);
  RangeReader target(caller, range, revision);
  const absl::Status status = DiffKeys(&current, &target, [&](KeyChange change) {
    if (planner.Omits(change.key())) return absl::OkStatus();
    return planner.Restore(caller, std::move(change), includes_leased);
  });
  if (!status.ok()) return status;
  return planner.Finish(current.revision(), current.key_count());
}

absl::StatusOr<ChangePlan> PlanValues(const Caller& caller, const KeyRange& range,
                                      const std::map<std::string, std::string>& wanted,
                                      const KeyFilter& prunes, PlanSize size) {
  Planner planner(range, size);
  RangeReader current(caller, range, 0);
  std::string leased_key;
  for (auto next = wanted.begin();;) {
    mvccpb::KeyValue* const kv = current.Peek();
    if (!current.status().ok()) return current.status();
    if (next == wanted.end() && (kv == nullptr || !prunes)) {
      ChangePlan plan = planner.Finish(current.revision(), current.key_count());
      plan.leased_key = std::move(leased_key);
      return plan;
    }
    KeyChange change;
    const bool is_wanted = next != wanted.end() && (kv == nullptr || next->first <= kv->key());
    if (kv != nullptr && (!is_wanted || next->first == kv->key())) {
      change.before = std::move(*kv);
      current.Next();
    }
    if (is_wanted) {
      mvccpb::KeyValue& after = change.after.emplace();
      after.set_key(next->first);
      after.set_value(next->second);
      after.set_lease(change.before ? change.before->lease() : 0);
      if (after.lease() != 0 && leased_key.empty()) leased_key = next->first;
      ++next;
    }
    if (!IsNeeded(change, prunes) || planner.Omits(change.key())) continue;
    if (!is_wanted && HasLease(change.before)) {
      planner.Skip(change.key());
      continue;
    }
    STELE_TRY(planner.Add(std::move(change)));
  }
}

absl::StatusOr<std::int64_t> CommitPlan(const Caller& caller, const ChangePlan& plan) {
  if (!plan.guards_range) return TryCommit(caller, plan, std::nullopt);
  // Leased keys may be written so often that the compare of the range never succeeds. The last
  // attempt does without it, just after the range was found to have no conflict.
  constexpr int kAttempts = 4;
  // No compare notices the deletion of a key that the plan leaves alone. One that happens after
  // this count has the same effect as if it followed the transaction.
  STELE_TRY_ASSIGN(const auto counted,
                   caller.client->Range(GetOf(plan.range, {.count_only = true}), caller.options));
  absl::StatusOr<std::int64_t> valid_at = plan.revision;
  for (int attempt = 1; attempt <= kAttempts; ++attempt) {
    if (attempt > 1 || counted.count() != plan.key_count) {
      valid_at = Revalidate(caller, plan, *valid_at);
      if (!valid_at.ok()) return valid_at;
    }
    absl::StatusOr<std::int64_t> revision =
        TryCommit(caller, plan, attempt < kAttempts ? std::optional(*valid_at) : std::nullopt);
    if (revision.status() != Conflict(plan)) return revision;
  }
  return Conflict(plan);
}

absl::Status CheckPlan(const Caller& caller, const ChangePlan& plan) {
  STELE_TRY(CheckQuota(caller, plan));
  // No revision is negative, so the compare fails and nothing is written.
  return Send(caller, TxnOf(plan, -1), plan.message).status();
}

absl::Status CheckQuota(const Caller& caller, const ChangePlan& plan) {
  if (!ExceedsQuota(caller, plan)) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "nothing was changed: the store would exceed --quota-backend-bytes; see `stele status`");
}

absl::Status CheckUnchanged(const Caller& caller, const ChangePlan& plan) {
  return Revalidate(caller, plan, plan.revision).status();
}

}  // namespace stele::client
