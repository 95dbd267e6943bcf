#include "src/fleet/transfer/restic.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/client/boot_time.h"
#include "src/fleet/model/program_versions.h"
#include "src/fleet/transfer/tar.h"
#include "src/fleet/transfer/tree_stream.h"

namespace stele::fleet {
namespace {

constexpr char kCheckStep[] = "checking the repository";
constexpr char kRepairStep[] = "repairing the repository";

bool LacksRepository(const absl::Status& status) {
  const absl::string_view message = status.message();
  return absl::StrContains(message, "config file") &&
         (absl::StrContains(message, "does not exist") ||
          absl::StrContains(message, "no such file"));
}

}  // namespace

absl::StatusOr<std::string> Restic::Run(const Strings& arguments, const OnBytes& on_output,
                                        const std::string& directory, int tolerated_code) const {
  STELE_TRY_ASSIGN(Strings words, context_.backups.Environment());
  // If it outlived the agent, it would finish a snapshot of a volume that is in use again.
  words.insert(words.begin(), {"setpriv", "--pdeathsig=KILL", "env", "--chdir=" + directory,
                               "RESTIC_PROGRESS_FPS=4"});
  words.insert(words.end(), {"restic", "--cache-dir=" + context_.state_directory + "/restic"});
  const Strings program = words;
  words.insert(words.end(), arguments.begin(), arguments.end());
  absl::StatusOr<std::string> said = StreamProgram(words, on_output, tolerated_code);
  if (!absl::StrContains(said.status().message(), "already locked")) return said;
  // This removes only the locks of processes that have ended.
  Strings unlock = program;
  unlock.emplace_back("unlock");
  StreamProgram(unlock, [&](std::string_view) { return on_output(""); }).IgnoreError();
  return StreamProgram(words, on_output, tolerated_code);
}

absl::StatusOr<std::string> Restic::OutputOf(const Strings& arguments,
                                             const std::string& step) const {
  const client::TimeLimit limit(arguments[0] == "forget" ? absl::Hours(6) : absl::Minutes(10));
  std::string output;
  const auto said = Run(arguments, [&](std::string_view bytes) {
    output += bytes;
    return limit.IsOver() ? absl::DeadlineExceededError(step + " takes too long")
                          : progress_(step, 0, 0);
  });
  return said.ok() ? output : said;
}

absl::Status Restic::Init() const { return OutputOf({"init"}, "creating the repository").status(); }

absl::StatusOr<std::string> Restic::Id() const {
  const auto output = OutputOf({"cat", "config", "--json", "--no-lock"}, "listing the backups");
  if (LacksRepository(output.status())) return std::string();
  if (!output.ok()) return output.status();
  std::string id = TextAt(Json::parse(*output, nullptr, /*allow_exceptions=*/false), "/id");
  if (id.empty()) return absl::UnknownError("restic did not print the repository's ID");
  return id;
}

absl::StatusOr<std::string> Restic::List() const {
  auto output = OutputOf({"snapshots", "--json", "--no-lock"}, "listing the backups");
  return LacksRepository(output.status())
             ? absl::NotFoundError("there are no backups of volumes at " + context_.backups.url)
             : output;
}

absl::Status Restic::BackUp(const std::filesystem::path& place, const std::string& parent,
                            bool may_change, Snapshot& snapshot) const {
  constexpr int kUnreadableFiles = 3;
  constexpr absl::Duration kMaxStall = absl::Minutes(15);
  std::string pending;
  Json status = Json::object();
  absl::Duration advanced_at = client::BootTime();
  const auto take = [&](std::string_view bytes) {
    pending += bytes;
    for (size_t end = 0; (end = pending.find('\n')) != std::string::npos;
         pending.erase(0, end + 1)) {
      const Json line = Json::parse(pending.substr(0, end), nullptr, /*allow_exceptions=*/false);
      if (!line.is_object()) continue;
      if (NumberAt(line, "/bytes_done") != NumberAt(status, "/bytes_done")) {
        advanced_at = client::BootTime();
      }
      if (line.contains("bytes_done")) status = line;
      if (line.contains("snapshot_id")) snapshot.id = TextAt(line, "/snapshot_id");
    }
    if (client::BootTime() > advanced_at + kMaxStall) {
      return absl::DeadlineExceededError("the upload has stalled");
    }
    return progress_("uploading " + snapshot.label.name, NumberAt(status, "/bytes_done"),
                     NumberAt(status, "/total_bytes"));
  };
  std::error_code error;
  const std::filesystem::path real = std::filesystem::canonical(place, error);
  if (error) return absl::NotFoundError(absl::StrCat(place.string(), ": ", error.message()));
  // With `.`, the snapshot would lack the owner and the mode of the top directory.
  const auto said = Run({"backup", "--json", "--host=" + context_.host, "--tag=" + TagsOf(snapshot),
                         parent.empty() ? "--force" : "--parent=" + parent, "--", real.filename()},
                        take, real.parent_path(), may_change ? kUnreadableFiles : 0);
  if (!said.ok()) return said.status();
  // Files may vanish from a volume that is in use, but they must not be unreadable.
  const bool is_damaged = std::ranges::any_of(
      Strings{"input/output", "permission denied", R"("Err":5})", R"("Err":13})"},
      [&said](const std::string& sign) { return absl::StrContains(*said, sign); });
  return is_damaged || snapshot.id.empty() ? absl::DataLossError("restic: " + *said)
                                           : absl::OkStatus();
}

absl::Status Restic::Restore(const std::string& id, const std::filesystem::path& place) const {
  const std::filesystem::path top = place.string() + "~restored";
  const auto said = Run({"restore", "--no-lock", "--target", top, "--", id}, [&](std::string_view) {
    STELE_TRY(CheckFreeSpace(place.parent_path()));
    return progress_("downloading", 0, 0);
  });
  if (!said.ok()) return said.status();
  if (absl::StrContains(*said, "ignoring error")) return absl::DataLossError(*said);
  std::error_code error;
  const std::filesystem::directory_iterator only(top, error);
  if (only == std::filesystem::directory_iterator() || only->is_symlink(error)) {
    return absl::DataLossError("the snapshot has no volume");
  }
  std::filesystem::rename(only->path(), place, error);
  return error ? absl::UnknownError(error.message()) : absl::OkStatus();
}

absl::Status Restic::ReadDump(const std::string& id, const OnBytes& on_bytes) const {
  return Run({"dump", "--quiet", "--no-lock", "--", id, absl::StrCat("/", kDumpFile)}, on_bytes)
      .status();
}

absl::Status Restic::Forget(const Snapshots& snapshots) const {
  if (snapshots.empty()) return absl::OkStatus();
  Strings arguments = {"forget"};
  for (const Snapshot& snapshot : snapshots) arguments.push_back(snapshot.id);
  if (std::ranges::count(snapshots, Snapshot::Kind::kDraft, &Snapshot::kind) <
      std::ssize(snapshots)) {
    arguments.emplace_back("--prune");
  }
  return OutputOf(arguments, "deleting old backups").status();
}

absl::Status Restic::RunLong(const Strings& arguments, const std::string& step, std::string* output,
                             const std::string& directory) const {
  static constexpr size_t kKeptBytes = 64 << 10;
  const client::TimeLimit limit(absl::Hours(12));
  const auto take = [&](std::string_view bytes) {
    if (output != nullptr && output->append(bytes).size() > kKeptBytes) {
      output->erase(0, output->size() - kKeptBytes);
    }
    return limit.IsOver() ? absl::DeadlineExceededError(step + " takes too long")
                          : progress_(step, 0, 0);
  };
  return Run(arguments, take, directory).status();
}

absl::Status Restic::ReadBack(const std::string& id) const {
  return RunLong({"dump", "--quiet", "--no-lock", "--no-cache", "--", id, "/"},
                 "reading the backup back");
}

absl::StatusOr<int64_t> Restic::StoredBytes() const {
  STELE_TRY_ASSIGN(
      const auto output,
      OutputOf({"stats", "--json", "--quiet", "--no-lock", "--mode=raw-data"}, kCheckStep));
  const Json stats = Json::parse(output.substr(std::min(output.size(), output.find('{'))), nullptr,
                                 /*allow_exceptions=*/false);
  if (!stats.is_object()) return absl::UnknownError("restic did not print the repository's size");
  return NumberAt(stats, "/total_size");
}

absl::Status Restic::Check(const std::string& share) const {
  Strings arguments = {"check", "--quiet", "--no-lock"};
  if (!share.empty()) arguments.push_back("--read-data-subset=" + share);
  std::string output;
  const absl::Status status = RunLong(arguments, kCheckStep, &output);
  return {status.code(), absl::StrCat(status.message(), " ", output)};
}

// In release 0.16 it must be turned on as an experiment.
bool Restic::RepairsPacks() const {
  return VersionIn(RunProgram({"restic", "version"}, absl::Minutes(1)).value_or("")) >=
         ProgramVersion(0, 17);
}

absl::Status Restic::RepairPacks(const Strings& ids, const std::string& directory) const {
  Strings arguments = {"repair", "packs"};
  arguments.insert(arguments.end(), ids.begin(), ids.end());
  return RunLong(arguments, kRepairStep, nullptr, directory);
}

absl::Status Restic::RebuildIndex() const {
  return RunLong(RepairsPacks() ? Strings{"repair", "index"} : Strings{"rebuild-index"},
                 kRepairStep);
}

}  // namespace stele::fleet
