// The commands that get a stuck member out, as sentences for its log. The recovery tier of the
// simulator runs what they say.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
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

// The same for a member in a data directory of etcd.
struct ImportAdvice {
  std::string etcd_data_dir;

  // For an import of release 0.2.0, which left etcd's files in place.
  std::string ChooseAfterEtcdHasRun() const;
  // For when other members have imported an older state.
  static std::string KeepEtcds();
  // Sets etcd's data aside, and gets the data from the other members.
  std::string Rejoin() const;
  std::string ChooseAfterMismatch(std::uint64_t source_id) const;
  // What to do about an error of the import.
  static const char* Remedy(const absl::Status& status);
  // Adds the directory and the remedy to an error of the import.
  absl::Status Explain(const absl::Status& status) const;
};

}  // namespace stele::server
