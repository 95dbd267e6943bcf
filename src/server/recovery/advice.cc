#include "src/server/recovery/advice.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "fmt/format.h"
#include "src/member/import_staging.h"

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

}  // namespace

Advice Advice::For(const Options& options, const DataDir& data_dir) {
  // The operator's shell has another working directory.
  return {std::filesystem::absolute(data_dir.member()),
          std::filesystem::absolute(data_dir.FreeDiscardPath()), options.from_file,
          options.force_new_cluster && !options.force_new_cluster_at_every_start};
}

std::string Advice::Keep() const {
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
  return fmt::format("To discard its data and join the others: stop it and run `mv {} {}`. {}",
                     ShellWord(member_dir), ShellWord(discard_path), Add());
}

std::string Advice::Add() {
  return "Unless `stele member list` there shows its peer URL, remove any old entry with `stele "
         "member remove` and add it with `stele member add`. Start it with "
         "--initial-cluster-state existing and an --initial-cluster that names all members; if one "
         "of them has moved, run `stele member update` for it first";
}

std::string Advice::Restore() {
  return "If no member has usable data, run `stele snapshot restore` with a backup; `stele "
         "snapshot save --data-dir DIR FILE` makes one from a stopped member";
}

std::string Advice::NoQuorum() const {
  return "there is still no leader, for which a majority of the members is needed. Start the "
         "others, and check that they can reach this one. If they are lost for good or have "
         "continued without it, choose one of two ways. " +
         KeepOrJoin();
}

std::string ImportAdvice::KeepSteles() const {
  return fmt::format("To keep Stele's data and drop what etcd has written since, run {}",
                     MoveCommand(etcd_data_dir + "/member", ".etcd"));
}

std::string ImportAdvice::KeepEtcds() const {
  return fmt::format(
      "To keep etcd's data and drop what Stele has written, stop all members, run {} on each that "
      "has this directory, and import again",
      MoveCommand(DataDir::InsideEtcds(etcd_data_dir), ".old"));
}

std::string ImportAdvice::Rejoin() const {
  return fmt::format("To get the data from the other members instead, run {}. {}",
                     MoveCommand(etcd_data_dir + "/member", ".etcd"), Advice::Add());
}

std::string ImportAdvice::ChooseAfterMismatch(std::uint64_t source_id) const {
  const std::string staging = std::filesystem::absolute(ImportStaging::PathIn(etcd_data_dir));
  return fmt::format(
      "To take that member's data, as you should if a majority agrees with it, run `rm -r {}` and "
      "start again. Otherwise stop all members, remove that directory and run {} wherever they "
      "exist, and start the others with --import-etcd-without={:x}",
      ShellWord(staging), MoveCommand(DataDir::InsideEtcds(etcd_data_dir), ".old"), source_id);
}

absl::Status ImportAdvice::Explain(const absl::Status& status) const {
  const char* remedy = "Correct that, and start again";
  switch (status.code()) {
    case absl::StatusCode::kCancelled:
      return status;
    case absl::StatusCode::kNotFound:
      remedy =
          "Give the --wal-dir that etcd had. If the WAL is lost, import the other members with "
          "--import-etcd-without; `stele snapshot restore --skip-hash-check` restores "
          "member/snap/db alone, which may lack the latest writes";
      break;
    case absl::StatusCode::kDataLoss:
      remedy =
          "If etcd starts on these files, let it recover, stop it cleanly and start Stele again. "
          "Otherwise import the other members with --import-etcd-without, or restore a backup";
      break;
    case absl::StatusCode::kFailedPrecondition:
      remedy =
          "Start etcd again on all members, write one key, stop it cleanly, and start Stele again";
      break;
    case absl::StatusCode::kUnimplemented:
      remedy =
          "To move without them, run etcd again, and use `etcdctl snapshot save` and `stele "
          "snapshot restore`";
      break;
    case absl::StatusCode::kResourceExhausted:
      remedy = "The import needs free space of about the size of etcd's database";
      break;
    default:
      break;
  }
  return {status.code(),
          fmt::format("data directory {}: cannot import etcd's data: {}. etcd's files are "
                      "unchanged. {}",
                      etcd_data_dir, std::string(status.message()), remedy)};
}

}  // namespace stele::server
