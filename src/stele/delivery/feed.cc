#include "src/stele/delivery/feed.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/nearest.h"
#include "src/base/text/printable.h"
#include "src/client/resumption.h"
#include "src/command/discovery/catalog.h"
#include "src/command/discovery/service.h"
#include "src/command/grants.h"
#include "src/command/typed_flags.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/delivery/rollout_store.h"
#include "src/stele/service/service_access.h"
#include "src/stele/supervisor/credentials.h"

namespace stele::delivery {
namespace {

constexpr absl::Duration kReadRetryPause = absl::Milliseconds(500);

using client::IsOutage;

}  // namespace

void FeedOptions::Register(cli::FlagSet& flags) {
  flags.AddRepeated("prefix", &prefix,
                    "The prefix of the keys; if repeated, a later one overrides an earlier one");
  flags.Add("rollout", &rollout,
            "Replicas with this name take a change one at a time, and refuse a bad one");
  flags.AddDuration("min-healthy", &min_healthy,
                    "With --rollout: how long a change must work before the next replica takes it");
  flags.Add("allow-empty", &allows_empty, "Go on if there are no keys under the prefix");
  flags.Add("once", &is_once, "Do not follow changes, and do not wait for a store that is down");
  flags.AddDuration("wait", &wait, "How long to collect further changes after one");
}

void FeedOptions::AddServices(const std::string& of_domain, const std::set<std::string>& names) {
  const bool has_all = !domain.empty() && services.empty();
  if (names.empty() || has_all) return;
  domain = of_domain;
  services.insert(names.begin(), names.end());
  if (services.contains("")) services.clear();
}

absl::Status FeedOptions::Check(const cli::FlagSet& flags) const {
  for (const std::string& each : prefix) STELE_TRY(history::RefuseOpenPrefix(each));
  if (!flags.IsGiven("rollout")) {
    return cli::RefuseFlags(flags, {"min-healthy"}, "needs --rollout NAME");
  }
  if (prefix.empty() || is_once) {
    return cli::Failure(cli::kExitBadArguments, "--rollout needs --prefix, and excludes --once");
  }
  return ValidateRolloutName(rollout);
}

absl::Status FeedOptions::RefuseEmpty(const Snapshot& snapshot) const {
  if (allows_empty || snapshot.empty_prefixes.empty() || snapshot.empty_prefixes[0] != prefix[0]) {
    return absl::OkStatus();
  }
  return absl::NotFoundError(absl::StrCat("there are no keys under ", text::Quoted(prefix[0]),
                                          "; if that is right, add --allow-empty"));
}

Feed::Feed(const client::Caller& caller, FeedOptions options, const Wakeups& wakeups)
    : caller_(caller), options_(std::move(options)), wakeups_(wakeups) {}

Feed::~Feed() {
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }
  changed_.notify_all();
  followers_.clear();
  if (thread_.joinable()) thread_.join();
}

absl::StatusOr<Snapshot> Feed::Start(bool waits) {
  absl::StatusOr<Snapshot> first = ReadFirst();
  if (options_.is_once || (!waits && !first.ok())) return first;
  if (IsOutage(first.status())) {
    Log(absl::StrCat("waiting for the store: ", first.status().message()));
  }
  for (; IsOutage(first.status()); first = ReadFirst()) {
    if (supervisor::IsStopSignal(wakeups_.Wait(kReadRetryPause))) {
      return cli::Failure(cli::kExitInterrupted, "");
    }
  }
  if (!first.ok()) return first;
  // Two watches do not advance together, so they only say when to read again.
  std::vector<std::string> prefixes = options_.prefix;
  prefixes.insert(prefixes.end(), service_prefixes_.begin(), service_prefixes_.end());
  if (!options_.rollout.empty()) prefixes.push_back(RolloutPrefix(options_.rollout));
  const auto on_changes = [this](const stele::Changes& /*changes*/) {
    const std::lock_guard lock(mutex_);
    is_stale_ = true;
    changed_.notify_all();
  };
  for (const std::string& prefix : prefixes) {
    followers_.push_back(
        stele::FollowPrefix(*caller_.client, prefix, on_changes,
                            [this](const absl::Status& status) { NoteFailure(status); }));
  }
  thread_ = std::thread([this] { Run(); });
  return first;
}

std::optional<Snapshot> Feed::Take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(newest_, std::nullopt);
}

bool Feed::is_refused() {
  const std::lock_guard lock(mutex_);
  return failure_ && failure_ != absl::StatusCode::kUnavailable;
}

absl::StatusOr<Snapshot> Feed::ReadFirst() {
  if (!options_.domain.empty()) service_prefixes_ = {stele::ServicePrefix(options_.domain)};
  absl::StatusOr<Snapshot> first = Read();
  if (absl::IsPermissionDenied(first.status()) && !options_.services.empty()) {
    service_prefixes_.clear();
    for (const std::string& name : options_.services) {
      service_prefixes_.push_back(service::NarrowServicePrefix(caller_, options_.domain, name));
    }
    first = Read();
  }
  if (first.ok()) return first;
  std::vector<cli::KeyGrant> needed;
  std::ranges::transform(options_.prefix, std::back_inserter(needed), cli::KeyGrant::Read);
  std::ranges::transform(service_prefixes_, std::back_inserter(needed), cli::KeyGrant::Read);
  if (!options_.rollout.empty()) {
    needed.push_back(cli::KeyGrant::ReadWrite(RolloutPrefix(options_.rollout)));
  }
  return cli::WithMissingGrants(first.status(), caller_, needed);
}

absl::StatusOr<Snapshot> Feed::Read() {
  absl::StatusOr<Snapshot> keys = ReadKeys(caller_, options_.prefix, 0);
  if (!keys.ok()) return keys;
  Snapshot snapshot = *std::move(keys);
  if (!options_.rollout.empty()) {
    STELE_TRY_ASSIGN(snapshot.rollout, ReadPrefix(caller_, RolloutPrefix(options_.rollout),
                                                  snapshot.revision, &snapshot.cluster_id));
  } else if (absl::Status filled = options_.RefuseEmpty(snapshot); !filled.ok()) {
    return filled;
  }
  if (std::exchange(empty_prefixes_, snapshot.empty_prefixes) != snapshot.empty_prefixes) {
    for (const std::string& prefix : empty_prefixes_) {
      if (options_.allows_empty || prefix == options_.prefix[0]) continue;
      Log(text::Quoted(prefix) + " has no keys, so it overrides nothing");
    }
  }
  STELE_TRY(ReadServices(snapshot));
  return snapshot;
}

absl::Status Feed::ReadServices(Snapshot& snapshot) {
  stele::Changes records = {.is_snapshot = true};
  for (const std::string& prefix : service_prefixes_) {
    STELE_TRY_ASSIGN(stele::Changes part, ReadPrefix(caller_, prefix, snapshot.revision));
    snapshot.revision = part.revision;
    std::ranges::move(part.entries, std::back_inserter(records.entries));
  }
  stele::Catalog catalog(options_.domain);
  text::Strings problems = catalog.Apply(records);
  snapshot.services = catalog.Find({});
  std::set<std::string> known;
  for (const stele::ServiceRecord& record : snapshot.services) known.insert(record.service());
  text::Strings others;
  std::ranges::set_difference(known, options_.services, std::back_inserter(others));
  for (const std::string& name : options_.services) {
    const std::string hint = known.contains(name) ? "" : server::DidYouMean(name, others);
    if (!hint.empty()) {
      problems.push_back(absl::StrCat("the service ", name, " has no ready instance", hint));
    }
  }
  for (const std::string& problem : problems) {
    if (!malformed_.contains(problem)) Log(problem);
  }
  malformed_ = std::set(problems.begin(), problems.end());
  return absl::OkStatus();
}

void Feed::Run() {
  std::unique_lock lock(mutex_);
  for (absl::Duration pause = options_.wait;;) {
    changed_.wait(lock, [this] { return is_stale_ || is_stopped_; });
    const auto limit = absl::ToChronoNanoseconds(std::min(pause, absl::Hours(24)));
    if (changed_.wait_for(lock, limit, [this] { return is_stopped_; })) return;
    is_stale_ = false;
    lock.unlock();
    absl::StatusOr<Snapshot> snapshot = Read();
    if (!snapshot.ok()) NoteFailure(snapshot.status());
    lock.lock();
    pause = snapshot.ok() ? options_.wait : kReadRetryPause;
    if (!snapshot.ok()) {
      // The watch tells when an empty prefix gets keys.
      is_stale_ |= !absl::IsNotFound(snapshot.status());
      continue;
    }
    if (std::exchange(failure_, std::nullopt)) Log("following the store again");
    newest_ = *std::move(snapshot);
    wakeups_.Notify();
  }
}

void Feed::NoteFailure(const absl::Status& status) {
  if (supervisor::EndIfLockedOut(caller_, status, wakeups_)) return;
  const absl::StatusCode code = IsOutage(status) ? absl::StatusCode::kUnavailable : status.code();
  const std::lock_guard lock(mutex_);
  if (is_stopped_ || std::exchange(failure_, code) == code) return;
  Log(absl::StrCat("keeping the last configuration: ", status.message()));
}

}  // namespace stele::delivery
