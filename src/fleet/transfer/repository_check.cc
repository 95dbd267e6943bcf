#include "src/fleet/transfer/repository_check.h"

#include <algorithm>
#include <set>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/command/system/files.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/image.h"

namespace stele::fleet {
namespace {

constexpr int64_t kShareBytes = 1 << 30;
constexpr int64_t kMaxShares = 30;
// After reading a whole share. It is less than a day, so that each daily backup reads one.
constexpr absl::Duration kReadPause = absl::Hours(20);
constexpr char kTurnFile[] = "turn";  // the count of reads, and the time when the next is due
constexpr char kReadAllFile[] = "read-all";

// Whole, or their first eight digits.
std::set<std::string> IdsInReport(absl::string_view report) {
  std::set<std::string> ids = absl::StrSplit(report, absl::ByAnyChar(" \n,:/<>"));
  std::erase_if(ids, [](const std::string& word) {
    return !IsDigest(word) && !IsDigest(word + std::string(56, '0'));
  });
  return ids;
}

// The name of a pack is the hash of its content.
absl::Status SetDamagedPacksAside(const std::filesystem::path& repository,
                                  const std::string& report) {
  std::error_code ignored;
  for (const std::string& id : IdsInReport(report)) {
    for (const auto& pack :
         std::filesystem::directory_iterator(repository / "data" / id.substr(0, 2), ignored)) {
      const std::string name = pack.path().filename();
      if (!name.starts_with(id)) continue;
      const std::string content = ContentOf(pack);
      if (content.size() != pack.file_size(ignored) || Sha256Hex(content) == name) continue;
      std::filesystem::create_directory(repository / "damaged", ignored);
      if (rename(pack.path().c_str(), (repository / "damaged" / name).c_str()) != 0) {
        return SystemError("cannot move " + pack.path().string());
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace

RepositoryCheck::RepositoryCheck(const TransferContext& context, const Restic& restic)
    : context_(context),
      restic_(restic),
      directory_(context.state_directory + "/repository-check") {}

void RepositoryCheck::Prepare(bool is_by_command) {
  // The structure comes first, because restic retries the read of a missing file for a long time.
  CheckAndRepair("");
  int64_t turn = 0;
  int64_t due = 0;
  std::istringstream(ContentOf(directory_ / kTurnFile)) >> turn >> due;
  const absl::Duration left = absl::FromUnixSeconds(due) - absl::Now();
  std::error_code ignored;
  const bool reads_all = std::filesystem::remove(directory_ / kReadAllFile, ignored);
  reads_back_ = false;
  if (!is_by_command && !reads_all && left > absl::ZeroDuration() && left <= kReadPause) return;
  const int64_t bytes = restic_.StoredBytes().value_or(kMaxShares * kShareBytes);
  const int64_t shares = reads_all ? 1 : std::min(bytes / kShareBytes + 1, kMaxShares);
  share_ = absl::StrCat(turn % shares + 1, "/", shares);
  CheckAndRepair(share_);
  reads_back_ = shares == 1;
  due = absl::ToUnixSeconds(absl::Now() + kReadPause / kShareBytes * std::min(bytes, kShareBytes));
  WriteAtomically(directory_ / kTurnFile, absl::StrCat(turn + 1, " ", due)).IgnoreError();
}

// A repair that fails does not prevent the backup. Prove decides on that.
void RepositoryCheck::CheckAndRepair(const std::string& share) {
  const absl::Status checked = restic_.Check(share);
  if (checked.ok()) return;
  found_damage_ = true;
  if (!absl::IsUnknown(checked)) return;  // it was interrupted
  context_.warn(absl::StrCat("the repository of backups fails its check: ",
                             checked.message().substr(0, 2000)));
  absl::Status repaired = RemoveDamagedPacks(std::string(checked.message()));
  repaired.Update(restic_.RebuildIndex());
  if (!repaired.ok()) context_.warn(absl::StrCat("cannot repair it: ", repaired.message()));
}

absl::Status RepositoryCheck::RemoveDamagedPacks(const std::string& report) const {
  constexpr std::string_view kDirectory = "file://";
  if (!restic_.RepairsPacks()) {
    const std::string& url = context_.backups.url;
    return url.starts_with(kDirectory)
               ? SetDamagedPacksAside(url.substr(kDirectory.size()) + kRepositoryFolder, report)
               : absl::OkStatus();
  }
  const size_t advice = report.find("repair packs");
  if (advice == std::string::npos) return absl::OkStatus();
  const std::set<std::string> ids =
      IdsInReport(report.substr(advice, report.find("restic", advice) - advice));
  std::error_code ignored;
  std::filesystem::create_directories(directory_, ignored);
  return restic_.RepairPacks({ids.begin(), ids.end()}, directory_);
}

absl::Status RepositoryCheck::Prove(const Strings& snapshots) {
  for (const std::string& id : reads_back_ || found_damage_ ? snapshots : Strings()) {
    absl::Status read = restic_.ReadBack(id);
    if (read.ok()) continue;
    if (!absl::IsUnknown(read)) return read;
    WriteAtomically(directory_ / kReadAllFile, "").IgnoreError();
    return absl::DataLossError(
        absl::StrCat("the new backup cannot be read back. The next one checks and repairs the "
                     "whole repository, which in a bucket needs restic 0.17 or later: ",
                     read.message()));
  }
  return absl::OkStatus();
}

std::string RepositoryCheck::RemainingDamage() const {
  if (!found_damage_ || restic_.Check(share_).ok()) return "";
  return "the repository is damaged, so other backups in it may not be restorable";
}

}  // namespace stele::fleet
