#include "src/server/recovery/advice.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "fmt/format.h"
#include "src/server/flags/pod_names.h"
#include "src/storage/member/import_staging.h"
#include "src/storage/member/member_switch.h"

namespace stele::server {
namespace {

std::string ShellWord(const std::string& text) {
  const bool is_plain = std::ranges::all_of(text, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '/' || c == '.' || c == '_' || c == '-';
  });
  return is_plain ? text : fmt::format("'{}'", absl::StrReplaceAll(text, {{"'", "'\\''"}}));
}

// `mv -T` fails rather than moving into a directory that an earlier attempt left.
std::string MoveCommand(const std::string& path, const char* suffix) {
  const std::string from = std::filesystem::absolute(path);
  return fmt::format("`mv -T {} {}`", ShellWord(from), ShellWord(from + suffix));
}

// Empty if `member_dir` can be renamed as a whole.
std::vector<std::string> ContentsToMove(const std::string& member_dir) {
  std::vector<std::string> names;
  if (!IsStoredApart(member_dir)) return names;
  for (const char* name : kMemberDataNames) {
    std::error_code ignored;
    const auto entry = std::filesystem::symlink_status(member_dir + "/" + name, ignored);
    if (std::filesystem::exists(entry)) names.emplace_back(name);
  }
  return names;
}

std::string MoveContentsCommand(const std::string& member_dir,
                                const std::vector<std::string>& contents,
                                const std::string& target) {
  return fmt::format("`cd {0} && mkdir {1} && mv {2} {1}`", ShellWord(member_dir),
                     ShellWord(target), fmt::join(contents, " "));
}

constexpr char kUndoCommand[] = "`stele migrate undo --discard-writes --data-dir DIR`";

}  // namespace

Advice Advice::For(const Options& options, const DataDir& data_dir) {
  // The operator's shell has another working directory.
  return {std::filesystem::absolute(data_dir.member()),
          std::filesystem::absolute(data_dir.FreeDiscardPath()),
          options.from_file,
          options.force_new_cluster && !options.force_new_cluster_at_every_start,
          ContentsToMove(data_dir.member()),
          options.replicas > 0 ? options.name : "",
          OwnOrdinal(options).value_or(0)};
}

std::string Advice::Keep() const {
  if (!pod.empty()) {
    return fmt::format(
        "To keep the data of this pod as a new cluster, if no other has newer data: upgrade with "
        "forceNewClusterOnPod={} (--force-new-cluster-on){}, and delete all pods",
        ordinal, force_is_set ? ", which acts only after a start without it" : "");
  }
  return fmt::format(
      "To keep the data of this member as a new cluster, if no other has newer data: stop the "
      "other members, start this one "
      "once with `steled --force-new-cluster` {}{}, and add the others again with empty data "
      "directories",
      uses_config_file ? "(`force-new-cluster: true` in its configuration file)"
                       : "and its usual flags",
      force_is_set ? " (the flag acts only after a start without it)" : "");
}

std::string Advice::Join() const {
  if (!pod.empty()) {
    return fmt::format(
        "To discard its data and join the others, run `kubectl delete pvc/data-{0} pod/{0}`", pod);
  }
  const std::string command =
      contents.empty() ? fmt::format("`mv {} {}`", ShellWord(member_dir), ShellWord(discard_path))
                       : MoveContentsCommand(member_dir, contents, discard_path);
  return fmt::format("To discard its data and join the others: stop it and run {}. {}", command,
                     Add());
}

std::string Advice::Add() {
  return "Unless `stele member list` there shows its peer URL, remove any old entry with `stele "
         "member remove` and add it with `stele member add`. Start it with "
         "--initial-cluster-state existing and an --initial-cluster that names all members; if one "
         "of them has moved, run `stele member update` for it first. A cluster made with --init "
         "needs only --join and a token from `stele member invite`";
}

std::string Advice::Restore() {
  return "If no member has usable data, run `stele snapshot restore` with a backup; `stele "
         "snapshot save --data-dir DIR FILE` makes one from a stopped member";
}

std::string Advice::NoQuorum() const {
  return "there is still no leader, for which a majority of the members is needed. Start the "
         "others, and check that they can reach this one. If they are permanently lost or have "
         "continued without it, choose one of two ways. " +
         KeepOrJoin();
}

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
             "again. "
             "Otherwise import the other members with --import-etcd-without, or restore a backup";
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
