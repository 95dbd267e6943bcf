#include "src/server/recovery/advice.h"

#include <algorithm>
#include <filesystem>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "fmt/format.h"

namespace stele::server {
namespace {

std::string ShellWord(const std::string& text) {
  const bool is_plain = std::ranges::all_of(text, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '/' || c == '.' || c == '_' || c == '-';
  });
  return is_plain ? text : fmt::format("'{}'", absl::StrReplaceAll(text, {{"'", "'\\''"}}));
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

}  // namespace stele::server
