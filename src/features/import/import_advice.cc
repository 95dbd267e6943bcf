#include "src/features/import/import_advice.h"

#include <filesystem>
#include <vector>

#include "fmt/format.h"
#include "src/server/recovery/advice.h"
#include "src/storage/member/import_staging.h"

namespace stele::server {
namespace {

constexpr char kUndoCommand[] = "`stele migrate undo --discard-writes --data-dir DIR`";

}  // namespace

std::string ImportAdvice::ChooseAfterEtcdHasRun() const {
  return fmt::format(
      "To keep Stele's data and drop what etcd has written since, run {}. To keep etcd's data and "
      "drop what Stele has written, stop all members, run {} on each that has this directory and "
      "{} on the others, and import again",
      MoveCommand(etcd_data_dir + "/member/snap", ".etcd"),
      MoveCommand(DataDir::NestedIn(etcd_data_dir), ".old"), kUndoCommand);
}

std::string ImportAdvice::KeepEtcds() {
  return fmt::format(
      "To keep etcd's data and drop what Stele has written, stop all members, run {} on each that "
      "has imported, and import again",
      kUndoCommand);
}

std::string ImportAdvice::Rejoin() const {
  const std::string member = std::filesystem::absolute(etcd_data_dir + "/member");
  const std::vector<std::string> contents = ContentsToMove(member);
  return fmt::format("To get the data from the other members instead, run {}. {}",
                     contents.empty() ? MoveCommand(member, ".etcd")
                                      : MoveContentsCommand(member, contents, "unused-etcd"),
                     Advice::Add());
}

std::string ImportAdvice::ChooseAfterMismatch(std::uint64_t source_id) const {
  const std::string staging = std::filesystem::absolute(ImportStaging::PathIn(etcd_data_dir));
  return fmt::format(
      "To take that member's data, as you should if a majority agrees with it, run `rm -r {}` and "
      "start again. Otherwise stop all members, remove that directory wherever it exists, run {} "
      "on each that has imported, and start the others with --import-etcd-without={:x}",
      ShellWord(staging), kUndoCommand, source_id);
}

const char* ImportAdvice::Remedy(const absl::Status& status) {
  switch (status.code()) {
    case absl::StatusCode::kNotFound:
      return "Give the --wal-dir that etcd had. If the WAL is lost, import the other members with "
             "--import-etcd-without; `stele snapshot restore --skip-hash-check` restores "
             "member/snap/db alone, which may lack the latest writes";
    case absl::StatusCode::kDataLoss:
      return "If etcd starts on these files, let it recover, stop it cleanly and start Stele "
             "again. Otherwise import the other members with --import-etcd-without, or restore a "
             "backup";
    case absl::StatusCode::kFailedPrecondition:
      return "Start etcd again on all members, write one key, stop it cleanly, and start Stele "
             "again";
    case absl::StatusCode::kUnimplemented:
      return "Delete them in etcd, or move without them with --import-etcd-drop-v2-keys";
    case absl::StatusCode::kResourceExhausted:
      return "The data, the WAL and the reserve need space beside etcd's files: free some, for "
             "example by compacting and defragmenting etcd, or lower --disk-reserve-bytes";
    default:
      return "Correct that, and start again";
  }
}

absl::Status ImportAdvice::Explain(const absl::Status& status) const {
  if (absl::IsCancelled(status)) return status;
  return {status.code(),
          fmt::format("data directory {}: cannot import etcd's data: {}. etcd's files are "
                      "unchanged. {}",
                      etcd_data_dir, std::string(status.message()), Remedy(status))};
}

}  // namespace stele::server
