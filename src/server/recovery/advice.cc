#include "src/server/recovery/advice.h"

#include <algorithm>
#include <filesystem>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "fmt/format.h"
#include "src/server/flags/pod_names.h"
#include "src/storage/member/member_switch.h"

namespace stele::server {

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

}  // namespace stele::server
