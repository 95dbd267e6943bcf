#include "src/stele/delivery/replica.h"

#include <algorithm>
#include <iterator>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/boot_time.h"
#include "src/command/grants.h"
#include "src/raft/check.h"
#include "src/stele/delivery/presence.h"
#include "src/stele/delivery/rollout_store.h"
#include "src/stele/supervisor/queue_claim.h"

namespace stele::delivery {
namespace {

constexpr absl::Duration kReplicaTtl = absl::Seconds(10);

// Containers share host names and process IDs.
std::string NewReplicaId() {
  return absl::StrCat(supervisor::HostName(), "-",
                      absl::Hex(std::random_device()(), absl::kZeroPad8));
}

}  // namespace

Replica::Replica(const client::Caller& caller, const FeedOptions& options, const Wakeups& wakeups,
                 const text::Strings& files)
    : caller_{caller.client, {absl::Seconds(2)}},
      options_(options),
      wakeups_(wakeups),
      id_(NewReplicaId()),
      group_(GroupOf(options.prefix)),
      presence_(options.rollout.empty() ? Descriptor() : ClaimPresence(id_)),
      origin_(presence_ ? OriginOf(files) : ""),
      feed_(std::make_unique<Feed>(caller, options, wakeups)),
      decisions_(id_, group_),
      record_(*caller.client, ReplicaKey(options.rollout, id_), kReplicaTtl, wakeups) {}

Replica::~Replica() {
  if (!may_be_on_roster_) return;
  const auto request = client::DeleteOf(client::KeyRange::One(RosterKey(options_.rollout, id_)));
  if (caller_.client->DeleteRange(request, {absl::Seconds(5)}).ok()) return;
  Log("the store has not learned of this stop; run `stele rollout forget " + options_.rollout +
      "`");
}

// Their records, and any turn that they had, end with their leases as usual. A replica on a clone
// of this host is alive: it joins the roster again, and is then newer than this one.
absl::Status Replica::ForgetPredecessors() {
  for (const auto& [id, replica] : view_.roster) {
    if (origin_.empty() || replica.origin != origin_ || replica.joined_revision > first_revision_ ||
        !ClaimPresence(id)) {
      continue;
    }
    const auto request = client::DeleteOf(client::KeyRange::One(RosterKey(options_.rollout, id)));
    const auto deleted = caller_.client->DeleteRange(request, caller_.options);
    if (!deleted.ok()) return deleted.status();
    Log(absl::StrCat("replacing ", id, ", which no longer runs on this host"));
  }
  return absl::OkStatus();
}

void Replica::JoinRoster() {
  may_be_on_roster_ = true;
  const std::string entry =
      EncodeReplica({.group = group_, .prefixes = options_.prefix, .origin = origin_});
  absl::Status status = ForgetPredecessors();
  if (status.ok()) {
    status =
        caller_.client->Put(client::PutOf(RosterKey(options_.rollout, id_), entry), caller_.options)
            .status();
  }
  NoteProblem(status);
  next_write_at_ = client::BootTime() + absl::Seconds(1);
}

absl::StatusOr<Snapshot> Replica::Start() {
  absl::StatusOr<Snapshot> first = feed_->Start();
  if (!first.ok() || options_.rollout.empty()) return first;
  first_revision_ = first->revision;
  STELE_TRY(Take(*std::move(first)));
  for (const auto& [id, replica] : view_.replicas) {
    if (!replica.is_of_release_0_7) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "the replica ", text::Printable(id),
        " runs release 0.7.0 or earlier, and cannot share a rollout with this one; stop all such "
        "replicas first, or give the upgraded ones another name in --rollout"));
  }
  Decide({});
  record_.Want(true);
  while (record_.facts().state == supervisor::ClaimState::kPending) {
    if (supervisor::IsStopSignal(wakeups_.Wait(absl::Seconds(1)))) {
      return cli::Failure(cli::kExitInterrupted, "");
    }
  }
  if (!record_.failure().ok()) {
    const std::string prefix = RolloutPrefix(options_.rollout);
    return cli::WithGrantAdvice(
        absl::PermissionDeniedError("the user needs permission to write the prefix " + prefix),
        {cli::KeyGrant::ReadWrite(prefix)});
  }
  JoinRoster();
  Log(absl::StrCat("replica ", id_, " starts with revision ", running_.revision));
  return Current();
}

std::optional<Snapshot> Replica::Step(const Condition& condition) {
  std::optional<Snapshot> newer = feed_->Take();
  if (options_.rollout.empty()) return newer;
  // Services and elections say where things are now, so they do not wait for a turn.
  const bool has_moved =
      newer && (newer->services != newest_.services || newer->queue_keys != newest_.queue_keys);
  if (newer) NoteProblem(Take(*std::move(newer)));
  return Decide(condition) || has_moved ? std::optional(Current()) : std::nullopt;
}

absl::Status Replica::AddServices(const std::string& domain, const std::set<std::string>& services,
                                  Snapshot& snapshot) {
  FeedOptions wider = options_;
  wider.AddServices(domain, services);
  if (wider.domain == options_.domain && wider.services == options_.services) {
    return absl::OkStatus();
  }
  auto feed = std::make_unique<Feed>(feed_->caller(), wider, wakeups_);
  STELE_TRY_ASSIGN(const Snapshot first, feed->Start(/*waits=*/false));
  feed_ = std::move(feed);
  options_ = std::move(wider);
  snapshot.services = newest_.services = first.services;
  return absl::OkStatus();
}

absl::Status Replica::FindKeys(Configuration& good, const Configuration& latest) {
  for (const Configuration* const known :
       {&std::as_const(running_), &std::as_const(latest_), &latest}) {
    if (known->IsKnownAs(good.digest)) good_ = *known;
  }
  absl::Status status;
  if (!good_.IsKnownAs(good.digest)) {
    const auto found = RecoverKeys(feed_->caller(), options_.prefix, good, newest_);
    status = found.status();
    if (found.ok()) good_ = *found;
  }
  good.is_lost = !status.ok() || good_.is_lost;
  if (good.is_lost) return status;
  STELE_CHECK(good_.keys != nullptr);
  if (good.is_copy) good.digest = good_.digest;
  good.keys = good_.keys;
  good.layers = good_.layers;
  good.last_put = good_.last_put;
  good.read_at = good_.read_at;
  return status;
}

absl::Status Replica::FindAliases(const RolloutView& view, Configuration& latest) const {
  const auto compare = [&latest](const Configuration& other) {
    if (!latest.IsKnownAs(other.digest) && latest.HasValuesOf(other)) {
      latest.aliases.push_back(other.digest);
    }
  };
  for (const Configuration* const known : {&latest_, &running_, &good_}) compare(*known);
  const Attempt* const rejection = view.state.RejectionOf(group_);
  if (rejection == nullptr || latest.IsKnownAs(rejection->digest) ||
      latest_.digest == rejection->digest) {
    return absl::OkStatus();
  }
  const Configuration rejected = {.digest = rejection->digest, .read_at = rejection->revision};
  STELE_TRY_ASSIGN(Configuration found,
                   RecoverKeys(feed_->caller(), options_.prefix, rejected, newest_));
  compare(found);
  return absl::OkStatus();
}

absl::Status Replica::Take(Snapshot snapshot) {
  newest_ = std::move(snapshot);
  STELE_TRY_ASSIGN(RolloutView view, DecodeRollout(options_.rollout, newest_.rollout));
  view.cluster_id = newest_.cluster_id;
  Configuration latest = ConfigurationOf(newest_, view.GoodOf(group_));
  absl::Status found;
  if (!view.GoodOf(group_).digest.empty()) found = FindKeys(view.good.at(group_), latest);
  found.Update(FindAliases(view, latest));
  // A replica that runs already tries again with the next snapshot.
  if (running_.digest.empty()) STELE_TRY(found);
  const Configuration good = view.GoodOf(group_);
  const absl::Status unusable = options_.RefuseEmpty(newest_);
  const bool is_foreign = view.IsForeign(good) && good.digest != running_.digest;
  if (!unusable.ok() && (good.digest.empty() || good.is_lost || is_foreign)) return unusable;
  if (std::exchange(unusable_, unusable) != unusable && !unusable.ok()) {
    Log(absl::StrCat("keeping the last good configuration: ", unusable.message()));
  }
  unusable_digest_ = latest.digest;
  if (const Configuration& next = unusable.ok() ? latest : good;
      next.digest != latest_.digest || !next.HasValuesOf(latest_)) {
    latest_ = next;
  } else {
    std::ranges::copy_if(next.aliases, std::back_inserter(latest_.aliases),
                         [this](const std::string& each) { return !latest_.IsKnownAs(each); });
  }
  view_ = std::move(view);
  next_write_at_ = absl::ZeroDuration();
  return absl::OkStatus();
}

bool Replica::Decide(const Condition& condition) {
  const ReplicaDecisions::Orders orders =
      decisions_.Step(view_, latest_, condition, client::BootTime());
  if (!orders.note.empty()) Log(orders.note);
  ReplicaRecord record = decisions_.Record();
  record.prefixes = options_.prefix;
  if (!unusable_.ok()) {
    record.skipped = {id_, group_, unusable_digest_, 0, std::string(unusable_.message())};
  }
  record_.SetValue(EncodeLiveReplica(record));
  running_.digest = record.digest;
  if (orders.run) {
    // The way back from a failure must not wait for the store. The next step writes.
    running_ = *orders.run;
    wakeups_.Notify();
  } else if (orders.state && client::BootTime() >= next_write_at_) {
    const absl::Status written =
        WriteRollout(caller_, options_.rollout, view_, *orders.state, group_, orders.good);
    if (!absl::IsAborted(written)) NoteProblem(written);
    next_write_at_ = client::BootTime() + absl::Seconds(1);
  } else if (view_.replicas.contains(id_) && !view_.roster.contains(id_) &&
             client::BootTime() >= next_write_at_) {
    JoinRoster();
  }
  return orders.run.has_value();
}

Snapshot Replica::Current() const {
  return {running_.revision,  *running_.keys,  newest_.services,
          newest_.queue_keys, running_.layers, running_.last_put};
}

void Replica::NoteProblem(const absl::Status& status) {
  if (std::exchange(logged_, status).code() == status.code() || status.ok()) return;
  Log(absl::StrCat("the rollout waits: ", status.message()));
}

}  // namespace stele::delivery
