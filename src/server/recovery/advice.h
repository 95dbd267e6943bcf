// The commands that get a stuck member out, as sentences for its log. The recovery tier of the
// simulator runs what they say.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "src/server/flags/options.h"
#include "src/storage/member/data_dir.h"

namespace stele::server {

struct Advice {
  std::string member_dir;
  std::string discard_path;  // a free name in the data directory
  bool uses_config_file = false;
  bool force_is_set = false;  // so giving the flag again would change nothing
  // If member_dir cannot be renamed: the names of its data, which move instead.
  std::vector<std::string> contents = {};
  std::string pod = {};  // its name, if the member is one of a StatefulSet
  std::uint32_t ordinal = 0;

  static Advice For(const Options& options, const DataDir& data_dir);

  // Makes this member's data a new cluster.
  std::string Keep() const;
  // Sets this member's data aside, and joins a cluster that serves.
  std::string Join() const;
  // Join() for a member without data.
  static std::string Add();
  // For when no member has usable data.
  static std::string Restore();

  // For a member with intact data, and for one without.
  std::string KeepOrJoin() const { return Keep() + ". " + Join(); }
  std::string JoinOrRestore() const { return Join() + ". " + Restore(); }
  // For a member that has had no leader for a long time.
  std::string NoQuorum() const;
};

// The parts of such sentences. The commands are in backticks.
std::string ShellWord(const std::string& text);
std::string MoveCommand(const std::string& path, const char* suffix);
// Empty if `member_dir` can be renamed as a whole.
std::vector<std::string> ContentsToMove(const std::string& member_dir);
std::string MoveContentsCommand(const std::string& member_dir,
                                const std::vector<std::string>& contents,
                                const std::string& target);

}  // namespace stele::server
