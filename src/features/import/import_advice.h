// The commands that get a member out of a stuck import, as sentences for its log.
#pragma once

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace stele::server {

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
