#include "src/features/backup/leader_source.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "proto/stele.pb.h"
#include "spdlog/spdlog.h"
#include "src/features/backup/archive/source_time.h"
#include "src/features/backup/archive/time_search.h"
#include "src/features/backup/backup_settings.h"
#include "src/raft/raft_log.h"
#include "src/server/rpc/setting_port.h"
#include "src/server/runtime/awaited.h"
#include "src/storage/state_machine/apply_rules.h"

namespace stele::server {

bool HasWrongTime(const storage::ReadView& view, std::int64_t now_ms) {
  stelepb::RevisionAtResponse now;
  return view.current_revision() > view.compact_revision() &&
         view.RevisionAt(now_ms + archive::kClockToleranceMs, &now).ok() &&
         (now.outcome() != stelepb::RevisionAtResponse::FOUND ||
          now.revision() != view.current_revision());
}

template <class Result, class Start>
absl::StatusOr<Result> LeaderSource::Await(Start start) {
  const Awaited<absl::StatusOr<Result>> result(member_.host);
  start([result](absl::StatusOr<Result> value) { result.Set(std::move(value)); });
  while (true) {
    if (auto value = result.WaitFor(absl::Milliseconds(50))) return *std::move(value);
    if (is_cancelled_()) return absl::CancelledError("the member is stopping");
  }
}

std::int64_t LeaderSource::NowMs() { return member_.host->UnixMilliseconds(); }

std::string LeaderSource::NewId() { return absl::StrFormat("%016x", member_.host->RandomBits()); }

bool LeaderSource::Leads() const {
  return member_.raft->facts().is_leader && member_.raft->facts().term == term_;
}

absl::StatusOr<LeaderSource::State> LeaderSource::Confirm() {
  const std::int64_t seen_ms = *member_.source_seen_ms;
  const absl::StatusOr<Reader::View> view = Await<Reader::View>(
      [this](const auto& done) { member_.reader->Linearizable(std::move(done)); });
  if (!Leads()) return absl::AbortedError("this member no longer leads");
  if (!view.ok()) return view.status();
  if ((*view)->history_id() == 0) return absl::AbortedError("the cluster has no history ID yet");
  // A new leader may have read the record before it applied its predecessor's last entries.
  if (BackupSettings::Of(**view).progress_version != progress_version_) {
    return absl::AbortedError("the backup's record has changed");
  }
  return State{{(*view)->applied_index().value, NowMs(), (*view)->current_revision()},
               (*view)->digest(),
               (*view)->history_id(),
               storage::IsFinalizedFor(storage::ApplyRule::kRevocations, **view),
               storage::IsFinalizedFor(storage::ApplyRule::kSafeDefaults, **view),
               HasWrongTime(**view, NowMs()),
               archive::ConfirmedMs(**view, seen_ms)};
}

absl::StatusOr<std::vector<raft::Entry>> LeaderSource::Entries(std::uint64_t first,
                                                               std::uint64_t last,
                                                               std::uint64_t bytes_max) {
  return Await<std::vector<raft::Entry>>([&](const auto& done) {
    // The core also has the committed entries that this member has not synced yet.
    member_.raft->Post(NodeInput{[=](const raft::RawNode& node) {
      std::vector<raft::Entry> entries;
      if (first > last || last > node.commit_index().value ||
          !node.log().Read({first}, bytes_max, &entries)) {
        return done(absl::OutOfRangeError(absl::StrCat("the WAL lacks entry ", first)));
      }
      entries.resize(std::min(entries.size(), last - first + 1));
      done(std::move(entries));
    }});
  });
}

std::uint64_t LeaderSource::BytesAfter(std::uint64_t index) {
  const raft::Index applied{member_.apply->applied_index()};
  const auto ask = [&](const auto& done) {
    member_.raft->Post(
        LogInput{[=](const storage::LogStore& log) { done(log.DataBytes({index}, applied)); }});
  };
  // The last entry is usually the progress record.
  return applied.value <= index + 1 ? 0 : Await<std::uint64_t>(ask).value_or(0);
}

absl::StatusOr<archive::LocalCheckpoint> LeaderSource::MakeCheckpoint() {
  if (member_.is_disk_short()) {
    return absl::UnavailableError("the leader has too little disk space for a checkpoint");
  }
  const std::string dir = absl::StrCat(member_.store_dir, "/archive-", NewId());
  absl::StatusOr<archive::LocalCheckpoint> made =
      Await<archive::LocalCheckpoint>([&](const auto& done) {
        member_.apply->MakeSnapshot(dir, [done, dir, seen_ms = member_.source_seen_ms->load()](
                                             const absl::StatusOr<ApplyLoop::StoreCopy>& copy) {
          if (!copy.ok()) return done(copy.status());
          const Reader::View& view = copy->view;
          if (view->follow().copy().has_load()) {
            return done(
                absl::UnavailableError("a snapshot of the followed cluster is being loaded"));
          }
          archive::LocalCheckpoint local;
          local.dir = dir;
          local.confirmed_ms = archive::ConfirmedMs(*view, seen_ms);
          local.checkpoint = {{copy->last.index.value, copy->unix_ms, view->current_revision()},
                              std::max<std::int64_t>(view->compact_revision(), 0)};
          local.digest = view->digest();
          for (const stelepb::MemberRecord& each : view->Members()) {
            local.members.push_back(
                absl::StrCat(each.name(), "=", absl::StrJoin(each.peer_urls(), " ")));
          }
          done(std::move(local));
        });
      });
  if (!made.ok() && !absl::IsCancelled(made.status())) files()->RemoveTree(dir).IgnoreError();
  return made;
}

absl::Status LeaderSource::Record(const stelepb::BackupProgress& progress) {
  const absl::StatusOr<std::uint64_t> version = Await<std::uint64_t>([&](const auto& done) {
    ProposeSetting(
        member_.proposer,
        SettingPut(archive::kProgressSetting, progress.SerializeAsString(), progress_version_),
        std::move(done));
  });
  progress_version_ = version.value_or(progress_version_);
  return version.status();
}

absl::StatusOr<archive::Location> LeaderSource::OpenBriefly(const stelepb::BackupConfig& config) {
  const auto is_late = [this, until = member_.host->Now() + absl::Seconds(5)] {
    return is_cancelled_() || member_.host->Now() > until;
  };
  return member_.open_location(config, {.is_cancelled = is_late, .data_dir = member_.data_dir});
}

void LeaderSource::Warn(const std::string& text) {
  spdlog::warn("backup: {}", BackupSettings::Of(*member_.reader->Serializable()).LogText(text));
}

}  // namespace stele::server
