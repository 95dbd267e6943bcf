// The flags with which a cluster follows another.
#pragma once

#include <string>
#include <vector>

#include "absl/time/time.h"
#include "src/server/flags/flag_row.h"

namespace stele::server {

FlagGroup FollowFlags();

struct FollowOptions {
  static FollowOptions Of(const Options& options);

  std::vector<std::string> urls;  // the source's client URLs
  std::string cacert;
  std::string cert;
  std::string key;
  std::string user;
  std::string password_file;
  absl::Duration check_interval;
  bool is_read_only = false;
  bool admits_anyone = false;
};

}  // namespace stele::server
