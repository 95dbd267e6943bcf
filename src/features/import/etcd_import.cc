#include "src/features/import/etcd_import.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/monotonic_time.h"
#include "src/base/status_macros.h"
#include "src/features/import/import_advice.h"
#include "src/features/import/import_check.h"
#include "src/features/import/import_plan.h"
#include "src/features/import/import_service.h"
#include "src/features/import/import_survey.h"
#include "src/server/flags/pod_names.h"
#include "src/server/recovery/node_parts.h"
#include "src/storage/etcd/import_etcd.h"
#include "src/storage/etcd/imported_state.h"
#include "src/storage/etcd/replay_etcd.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/etcd_dir.h"
#include "src/storage/member/import_staging.h"
#include "src/storage/member/wal_dir.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {
namespace {

constexpr absl::Duration kStepInterval = absl::Milliseconds(50);
constexpr absl::Duration kSlowStepInterval = absl::Milliseconds(500);
constexpr absl::Duration kProgressInterval = absl::Seconds(2);
constexpr absl::Duration kRepeatInterval = absl::Seconds(30);
// How long the source waits for the others to fetch its state. Those that miss it get a snapshot.
constexpr absl::Duration kFetchTimeout = absl::Seconds(10);

absl::Status Stopped() { return absl::CancelledError("asked to stop"); }

std::string EtcdRunsAt(const std::vector<std::string>& urls) {
  return fmt::format("etcd still responds at {}: stop it on all members", fmt::join(urls, ", "));
}

// Logs why the member waits: not for a moment's wait, and the same reason only now and then.
class WaitLog {
 public:
  void Say(const std::string& reason) {
    const absl::Time now = MonotonicNow();
    if (now < said_at_ + (reason == said_ ? kRepeatInterval : absl::Seconds(1))) return;
    spdlog::warn("{}", reason);
    said_ = reason;
    said_at_ = now;
  }

 private:
  std::string said_;
  absl::Time said_at_ = MonotonicNow();
};

// Fills the store from etcd's database on a thread of its own, while the members find each other.
class DatabaseImport {
 public:
  DatabaseImport(const storage::BoltFile* database, storage::Engine* store)
      : database_bytes_(database->size()),
        result_(std::async(std::launch::async, [this, database, store] {
          const auto moved = [this](std::uint64_t bytes) { read_bytes_ += bytes; };
          return storage::ImportEtcd(*database, store, moved, &stop_).status();
        })) {}
  DatabaseImport(const DatabaseImport&) = delete;
  DatabaseImport& operator=(const DatabaseImport&) = delete;
  ~DatabaseImport() { Cancel(); }

  // Waits for a moment if it is still running, and logs its progress.
  std::optional<absl::Status> Poll() {
    if (result_.wait_for(absl::ToChronoMilliseconds(kSlowStepInterval)) ==
        std::future_status::ready) {
      return result_.get();
    }
    if (MonotonicNow() >= report_at_) {
      report_at_ = MonotonicNow() + kProgressInterval;
      spdlog::info("import: read {} MB of etcd's database of {} MB", read_bytes_ / kMegabyte,
                   database_bytes_ / kMegabyte);
    }
    return std::nullopt;
  }

  void Cancel() {
    stop_ = true;
    result_.wait();
  }

 private:
  static constexpr std::uint64_t kMegabyte = 1'000'000;

  const std::uint64_t database_bytes_;
  absl::Time report_at_ = MonotonicNow() + kProgressInterval;
  std::atomic<std::uint64_t> read_bytes_ = 0;
  std::atomic<bool> stop_ = false;
  const std::shared_future<absl::Status> result_;
};

// One member's part, from the first request to the others until its data directory is in place.
class MemberImport {
 public:
  // All outlive this object.
  struct Dependencies {
    const Options* options;
    const ImportingProcess* process;
    const PeerDialer* dialer;
    Disk* disk;
    const EtcdDir* etcd;
    ImportStaging* staging;
    ImportService* service;
  };

  explicit MemberImport(const Dependencies& deps)
      : deps_(deps),
        options_(*deps.options),
        etcd_(*deps.etcd),
        advice_{options_.data_dir},
        database_(&etcd_.database, deps.staging->store()) {}

  absl::Status Run() {
    stelepb::ImportRequest request;
    request.set_cluster_id(etcd_.log.cluster_id());
    request.set_member_id(etcd_.log.member_id());
    request.set_applied_index(etcd_.applied_index);
    AddUrls(etcd_.log);
    if (etcd_.log.members().empty()) AddUrlsOfFlags();
    const absl::Time began = MonotonicNow();
    while (!deps_.process->give_up()) {
      const ImportSurvey survey = SurveyImport(*deps_.dialer, urls_, request);
      if (survey.source) return Follow(*survey.source);
      if (survey.running) return JoinRunning(*survey.running);
      const std::size_t asked = urls_.size();
      for (const stelepb::EtcdLog& log : survey.logs) AddUrls(log);
      if (urls_.size() > asked) continue;
      if (std::optional<absl::Status> result = TryAsSource(survey)) return *result;
      if (const std::optional<absl::Status> read = database_.Poll()) {
        if (!read->ok()) return Failed(*read);
        const bool has_waited_long = MonotonicNow() > began + kRepeatInterval;
        absl::SleepFor(has_waited_long ? kSlowStepInterval : kStepInterval);
      }
    }
    return Stopped();
  }

 private:
  void AddUrls(const stelepb::EtcdLog& log) {
    const std::vector<stelepb::MemberRecord> members(log.members().begin(), log.members().end());
    for (const std::string& url : UrlsOfOthers(members, {etcd_.log.member_id()})) {
      urls_.insert(CurrentUrl(options_, url));
    }
  }

  // For a member that had joined, but had not received an entry.
  void AddUrlsOfFlags() {
    for (const std::string& url : OtherInitialUrls(options_)) urls_.insert(url);
  }

  // None while this member must wait.
  std::optional<absl::Status> TryAsSource(const ImportSurvey& survey) {
    if (!survey.etcd_urls.empty()) {
      waiting_.Say("import: " + EtcdRunsAt(survey.etcd_urls));
      return std::nullopt;
    }
    if (options_.force_new_cluster) return BeSource(etcd_.log.term(), {});
    std::vector<stelepb::EtcdLog> logs = survey.logs;
    logs.push_back(etcd_.log);
    const SourceChoice choice = ChooseSource(logs, options_.import_etcd_without);
    switch (choice.verdict) {
      case SourceChoice::Verdict::kWait:
        waiting_.Say(WaitingFor(choice.missing, survey));
        break;
      case SourceChoice::Verdict::kNoQuorum:
        return absl::FailedPreconditionError(fmt::format(
            "{}: the other voters are not a majority, so they may lack acknowledged writes. Leave "
            "out fewer members. If a majority is permanently lost, start the member with the "
            "newest "
            "data once with --force-new-cluster",
            options_.Origin("import-etcd-without")));
      case SourceChoice::Verdict::kChosen:
        if (choice.source == etcd_.log.member_id()) return BeSource(choice.term, survey.logs);
        waiting_.Say(fmt::format("import: waiting for member {:x}, which has the most advanced log",
                                 choice.source));
        break;
    }
    return std::nullopt;
  }

  static std::string WaitingFor(const std::vector<stelepb::MemberRecord>& missing,
                                const ImportSurvey& survey) {
    if (missing.empty()) return "import: waiting for the voters: start Stele on them";
    std::vector<std::string> members;
    std::vector<std::string> ids;
    for (const stelepb::MemberRecord& member : missing) {
      ids.push_back(fmt::format("{:x}", member.id()));
      members.push_back(DescribeMember(member));
      for (const std::string& url : member.peer_urls()) {
        const auto failure = survey.failures.find(url);
        if (failure != survey.failures.end()) members.back() += " (" + failure->second + ")";
      }
    }
    return fmt::format(
        "import: waiting for member {}: start Stele there. If it cannot return, make sure that its "
        "etcd stays stopped, and start the others with --import-etcd-without={}",
        fmt::join(members, " and "), fmt::join(ids, ","));
  }

  absl::Status BeSource(std::uint64_t term, const std::vector<stelepb::EtcdLog>& others) {
    const stelepb::EtcdLog& log = etcd_.log;
    if (etcd_.is_changing_members || log.last_index() == 0) {
      return Failed(absl::FailedPreconditionError("etcd stopped during a membership change"));
    }
    absl::Status status = AwaitDatabase();
    const auto read = [this](std::uint64_t index) { return etcd_.wal.Read(index); };
    if (status.ok()) status = Replay(log.last_index(), read);
    if (!status.ok()) return Failed(status);
    absl::StatusOr<stelepb::ImportedState> state =
        storage::DescribeImport(*deps_.staging->store()->Snapshot(), !others.empty());
    if (!state.ok()) return Failed(state.status());
    stelepb::ImportOrigin* const origin = state->mutable_origin();
    origin->set_history_id(deps_.process->host->RandomId());
    origin->set_last_term(log.last_term());
    origin->set_last_index(log.last_index());
    origin->set_term(term);
    *state->mutable_members() = log.members();
    *state->mutable_removed() = log.removed();
    status = Complete(*state, /*has_state=*/true);
    if (!status.ok() || others.empty()) return status;
    deps_.service->Publish(*std::move(state));
    const absl::Time until = MonotonicNow() + kFetchTimeout;
    const auto has_fetched = [this](const stelepb::EtcdLog& other) {
      return deps_.service->HasFetched(other.member_id());
    };
    while (!std::ranges::all_of(others, has_fetched) && MonotonicNow() < until) {
      if (deps_.process->give_up()) return Stopped();
      absl::SleepFor(kStepInterval / 5);
    }
    return absl::OkStatus();
  }

  // Applies the source's entries, and keeps the result only if it is the source's.
  absl::Status Follow(const stelepb::ImportResponse& source) {
    const stelepb::ImportedState& state = source.state();
    STELE_TRY(CheckFits(state));
    const std::uint64_t last = state.origin().last_index();
    if (std::cmp_not_equal(source.entries_size(), last - etcd_.applied_index)) {
      return StartEmpty(state, "this member is too far behind");
    }
    if (absl::Status read = AwaitDatabase(); !read.ok()) return Failed(read);
    const absl::Status replayed = Replay(last, [&](std::uint64_t index) {
      return source.entries(static_cast<int>(index - etcd_.applied_index - 1));
    });
    if (absl::IsFailedPrecondition(replayed)) {
      return StartEmpty(state, std::string(replayed.message()));
    }
    if (!replayed.ok()) return Failed(replayed);
    const absl::StatusOr<stelepb::ImportedState> own =
        storage::DescribeImport(*deps_.staging->store()->Snapshot(), /*with_hash=*/true);
    if (!own.ok()) return Failed(own.status());
    const std::string difference = storage::CompareImports(*own, state);
    if (difference.empty()) return Complete(state, /*has_state=*/true);
    // Recorded, because at the next start this member would simply join the source.
    const std::uint64_t source_id = source.log().member_id();
    const std::string message = fmt::format(
        "data directory {}: after the same entries, etcd's data differs from that of member {:x}: "
        "{}. One of them is corrupt. {}",
        options_.data_dir, source_id, difference, advice_.ChooseAfterMismatch(source_id));
    const absl::Status recorded = deps_.staging->Refuse(message);
    return recorded.ok() ? absl::FailedPreconditionError(message) : Failed(recorded);
  }

  absl::Status JoinRunning(const stelepb::ImportedState& state) {
    STELE_TRY(CheckFits(state));
    return StartEmpty(state, "other members have finished the import");
  }

  absl::Status StartEmpty(const stelepb::ImportedState& state, const std::string& why) {
    spdlog::info("import: {}; the leader will send the data", why);
    database_.Cancel();
    return Complete(state, /*has_state=*/false);
  }

  absl::Status CheckFits(const stelepb::ImportedState& state) const {
    const stelepb::EtcdLog& log = etcd_.log;
    switch (JudgeImport(log, etcd_.commit_index, state)) {
      case ImportFit::kFits:
        break;
      case ImportFit::kRemoved:
        return absl::FailedPreconditionError(
            fmt::format("data directory {}: etcd's member {:x} was removed from the cluster. {}",
                        options_.data_dir, log.member_id(), advice_.Rejoin()));
      case ImportFit::kAhead:
        return absl::FailedPreconditionError(fmt::format(
            "data directory {}: etcd's log ends at entry {} of term {}, but other members have "
            "imported one that ends at entry {} of term {}. Either etcd has run since then, or "
            "this member was left out and its last entries were never acknowledged. {}. {}",
            options_.data_dir, log.last_index(), log.last_term(), state.origin().last_index(),
            state.origin().last_term(), ImportAdvice::KeepEtcds(), advice_.Rejoin()));
    }
    return absl::OkStatus();
  }

  absl::Status AwaitDatabase() {
    while (!deps_.process->give_up()) {
      if (std::optional<absl::Status> result = database_.Poll()) return *result;
    }
    return Stopped();
  }

  // Applies the entries after those of etcd's database, up to `last`.
  absl::Status Replay(
      std::uint64_t last,
      const std::function<absl::StatusOr<etcdfilespb::Entry>(std::uint64_t)>& read) const {
    if (last == etcd_.applied_index) return absl::OkStatus();
    spdlog::info("import: applying the entries {} to {}, which etcd's database lacks",
                 etcd_.applied_index + 1, last);
    STELE_TRY_ASSIGN(const auto store, storage::StateMachine::Open(deps_.staging->store(),
                                                                   deps_.process->store_options));
    // etcd's minimum is one and a half election timeouts, in whole heartbeats, rounded up.
    const std::int64_t ticks = 3 * (options_.election_timeout_ms / options_.heartbeat_interval_ms);
    const std::int64_t ttl_seconds_min = (ticks / 2 * options_.heartbeat_interval_ms + 999) / 1000;
    for (std::uint64_t index = etcd_.applied_index; index++ < last;) {
      if (deps_.process->give_up()) return Stopped();
      STELE_TRY_ASSIGN(const etcdfilespb::Entry entry, read(index));
      STELE_TRY(storage::ReplayEtcdEntry(entry, ttl_seconds_min, store.get()));
    }
    return absl::OkStatus();
  }

  absl::Status Complete(const stelepb::ImportedState& state, bool has_state) const {
    // Without the state, the leader's snapshot has yet to come.
    absl::Status status = has_state ? deps_.staging->store()->Flush() : deps_.staging->EmptyStore();
    if (status.ok()) {
      status = CheckSpaceForImport(deps_.disk, options_, has_state ? 0 : etcd_.database.size());
    }
    if (!status.ok()) return Failed(status);
    status =
        deps_.staging->Complete({.identity = {etcd_.log.cluster_id(), {etcd_.log.member_id()}},
                                 .state = state,
                                 .has_state = has_state,
                                 .fingerprint = etcd_.fingerprint,
                                 .wal_dir = SeparateWalDir(options_.wal_dir, options_.data_dir)});
    if (!status.ok()) return Failed(status);
    spdlog::info("import: finished{}. etcd's files are kept in {}/member/etcd",
                 has_state ? fmt::format(" at revision {}", state.revision()) : "",
                 options_.data_dir);
    return absl::OkStatus();
  }

  absl::Status Failed(const absl::Status& status) const { return advice_.Explain(status); }

  const Dependencies deps_;
  const Options& options_;
  const EtcdDir& etcd_;
  const ImportAdvice advice_;
  DatabaseImport database_;
  std::set<std::string> urls_;
  WaitLog waiting_;
};

}  // namespace

absl::Status ImportEtcdData(const Options& options, const EtcdPaths& paths,
                            const ImportingProcess& process) {
  storage::PosixFileSystem fs;
  LocalDisk disk(&fs);
  const ImportAdvice advice{options.data_dir};
  spdlog::info("import: reading etcd's data in {}", options.data_dir);
  const absl::StatusOr<EtcdDir> etcd = ReadEtcdDir(&fs, paths);
  if (!etcd.ok()) return advice.Explain(etcd.status());
  spdlog::info("import: member {:x} of cluster {:x}: etcd's database is at entry {}, its WAL at {}",
               etcd->log.member_id(), etcd->log.cluster_id(), etcd->applied_index,
               etcd->log.last_index());
  if (absl::Status v2 = CheckV2Keys(*etcd, options); !v2.ok()) return advice.Explain(v2);
  if (!etcd->v2_keys.empty()) {
    spdlog::warn("import: leaving {} keys of the v2 API behind", etcd->v2_keys.size());
  }
  STELE_TRY_ASSIGN(const auto staging, ImportStaging::Begin(&disk, options.data_dir));
  // Before the other members count on this one. The data's own size is known only at the end.
  if (absl::Status space = CheckSpaceForImport(&disk, options, 0); !space.ok()) {
    return advice.Explain(space);
  }

  ImportService service(&*etcd);
  return process.while_serving(&service, [&](const PeerDialer& dialer) {
    return MemberImport({&options, &process, &dialer, &disk, &*etcd, staging.get(), &service})
        .Run();
  });
}

absl::Status AwaitEtcdStopped(const Options& options, storage::FileSystem* fs,
                              const std::string& member_dir, const PeerDialer& dialer,
                              const std::function<bool()>& give_up) {
  // A missing or corrupt boot record is for the recovery to deal with.
  const stelepb::BootRecord boot =
      ReadBootRecord(fs, member_dir).value_or(std::nullopt).value_or(stelepb::BootRecord());
  std::vector<std::string> urls =
      UrlsOfOthers({boot.members().begin(), boot.members().end()}, {boot.member_id()});
  for (std::string& url : urls) url = CurrentUrl(options, url);
  WaitLog waiting;
  while (!give_up()) {
    const std::vector<std::string> found =
        FindEtcdMembers(dialer, {urls.begin(), urls.end()}, boot.cluster_id());
    if (found.empty()) return absl::OkStatus();
    waiting.Say(EtcdRunsAt(found));
    absl::SleepFor(4 * kStepInterval);
  }
  return Stopped();
}

}  // namespace stele::server
