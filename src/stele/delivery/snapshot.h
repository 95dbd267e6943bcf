// What a program's configuration is made from.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "src/base/text/strings.h"
#include "src/command/discovery/service_record.h"
#include "src/command/records/store.h"
#include "src/stele/config/own_records.h"
#include "src/stele/delivery/layers.h"

namespace stele::client {
struct Caller;
}

namespace stele::delivery {

using history::kRolloutsRoot;

// All of it is from one revision.
struct Snapshot {
  std::int64_t revision = 0;
  text::StringMap keys = {};  // by name, which is the key without its prefix
  std::vector<stele::ServiceRecord> services = {};
  text::StringMap queue_keys = {};  // of locks and elections, which are not among `keys`
  Layers layers = {};               // of `keys`
  std::int64_t last_put = 0;        // the highest revision of `keys`
  text::Strings empty_prefixes = {};
  std::map<std::string, std::int64_t> revisions = {};  // of `keys`, and perhaps of hidden ones
  stele::Changes rollout = {};                         // its records
  std::uint64_t cluster_id = 0;                        // that has these records
};

// Revision 0 is the newest. These two fail for more than 64 MiB under a prefix.
absl::StatusOr<stele::Changes> ReadPrefix(const client::Caller& caller, const std::string& prefix,
                                          std::int64_t revision,
                                          std::uint64_t* cluster_id = nullptr);
// A name under a later prefix replaces the same name under an earlier one.
absl::StatusOr<Snapshot> ReadKeys(const client::Caller& caller, const text::Strings& prefixes,
                                  std::int64_t revision);

}  // namespace stele::delivery
