#include "src/stele/delivery/feed.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/fleet/discovery/catalog.h"
#include "src/fleet/model/service.h"
#include "src/stele/history/command_parts.h"
#include "src/text/printable.h"

namespace stele::delivery {
namespace {

constexpr absl::Duration kReadRetryPause = absl::Milliseconds(500);

bool IsOutage(const absl::Status& status) {
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status);
}

// Revision 0 is the newest.
absl::StatusOr<fleet::Changes> ReadPrefix(const client::Caller& caller, const std::string& prefix,
                                          std::int64_t revision) {
  constexpr std::size_t kBytesMax = std::size_t{64} << 20U;
  fleet::Changes keys{.is_snapshot = true};
  client::RangeReader reader(caller, client::KeyRange::Prefix(prefix), revision);
  std::size_t bytes = 0;
  for (mvccpb::KeyValue* kv = reader.Peek(); kv != nullptr; reader.Next(), kv = reader.Peek()) {
    bytes += kv->ByteSizeLong();
    if (bytes > kBytesMax) {
      return absl::ResourceExhaustedError(absl::StrCat(
          "the keys under ", text::Quoted(prefix), " have more than 64 MiB; use a longer prefix"));
    }
    keys.entries.push_back({kv->key(), std::move(*kv->mutable_value())});
  }
  if (absl::IsPermissionDenied(reader.status())) {
    return absl::PermissionDeniedError("the user needs permission to read the prefix " +
                                       text::Quoted(prefix));
  }
  if (!reader.status().ok()) return reader.status();
  keys.revision = reader.revision();
  return keys;
}

}  // namespace

void Log(const std::string& message) {
  std::fprintf(stderr, "stele: %s\n", text::Printable(message).c_str());
}

void FeedOptions::Register(cli::FlagSet& flags) {
  flags.AddRepeated("prefix", &prefix, "The prefix of the keys");
  flags.Add("allow-empty", &allows_empty, "Go on if there are no keys under the prefix");
  flags.Add("once", &is_once, "Do not follow changes, and do not wait for a store that is down");
  flags.AddDuration("wait", &wait, "How long to collect further changes after one");
}

absl::Status FeedOptions::Check() const {
  if (prefix.size() > 1) return cli::Failure(cli::kExitBadArguments, "give --prefix only once");
  return prefix.empty() ? absl::OkStatus() : history::RefuseOpenPrefix(prefix[0]);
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

absl::StatusOr<Snapshot> Feed::Start() {
  absl::StatusOr<Snapshot> first = Read();
  if (options_.is_once) return first;
  if (IsOutage(first.status())) {
    Log(absl::StrCat("waiting for the store: ", first.status().message()));
  }
  for (; IsOutage(first.status()); first = Read()) {
    if (IsStopSignal(wakeups_.Wait(kReadRetryPause))) {
      return cli::Failure(cli::kExitInterrupted, "interrupted while waiting for the store");
    }
  }
  if (!first.ok()) return first;
  // Two watches do not advance together, so they only say when to read again.
  std::vector<std::string> prefixes = options_.prefix;
  if (!options_.domain.empty()) prefixes.push_back(fleet::ServicePrefix(options_.domain));
  const auto on_changes = [this](const fleet::Changes& /*changes*/) {
    const std::lock_guard lock(mutex_);
    is_stale_ = true;
    changed_.notify_all();
  };
  for (const std::string& prefix : prefixes) {
    followers_.push_back(
        fleet::FollowPrefix(*caller_.client, prefix, on_changes,
                            [this](const absl::Status& status) { NoteFailure(status); }));
  }
  thread_ = std::thread([this] { Run(); });
  return first;
}

std::optional<Snapshot> Feed::Take() {
  const std::lock_guard lock(mutex_);
  return std::exchange(newest_, std::nullopt);
}

absl::StatusOr<Snapshot> Feed::Read() {
  Snapshot snapshot;
  for (const std::string& prefix : options_.prefix) {
    absl::StatusOr<fleet::Changes> keys = ReadPrefix(caller_, prefix, 0);
    if (!keys.ok()) return keys.status();
    if (keys->entries.empty() && !options_.allows_empty) {
      return absl::NotFoundError(absl::StrCat("there are no keys under ", text::Quoted(prefix),
                                              "; if that is right, add --allow-empty"));
    }
    snapshot.revision = keys->revision;
    for (fleet::Entry& entry : keys->entries) {
      snapshot.keys.emplace(entry.key.substr(prefix.size()), std::move(entry.value).value_or(""));
    }
  }
  if (options_.domain.empty()) return snapshot;
  const absl::StatusOr<fleet::Changes> records =
      ReadPrefix(caller_, fleet::ServicePrefix(options_.domain), snapshot.revision);
  if (!records.ok()) return records.status();
  fleet::Catalog catalog(options_.domain);
  text::Words problems = catalog.Apply(*records);
  for (const std::string& problem : problems) {
    if (std::ranges::count(malformed_, problem) == 0) Log(problem);
  }
  malformed_ = std::move(problems);
  snapshot.revision = records->revision;
  snapshot.services = catalog.Find({});
  return snapshot;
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
  const absl::StatusCode code = IsOutage(status) ? absl::StatusCode::kUnavailable : status.code();
  const std::lock_guard lock(mutex_);
  if (is_stopped_ || std::exchange(failure_, code) == code) return;
  Log(absl::StrCat("keeping the last configuration: ", status.message()));
}

}  // namespace stele::delivery
