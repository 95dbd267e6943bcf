// The cluster's settings: small named records that are replicated like keys, but have no revision
// and are invisible to the etcd API. Each feature owns a name or a prefix, and the format of its
// values (docs/internals/store.md).
#pragma once

#include <cstdint>
#include <map>
#include <ranges>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/command.pb.h"
#include "src/raft/types.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

inline constexpr std::size_t kSettingNameBytesMax = 1024;
inline constexpr std::size_t kSettingValueBytesMax = std::size_t{64} << 10U;
inline constexpr std::size_t kSettingsMax = 10'000;

// In Family::kMeta.
std::string SettingKey(std::string_view name);

// The answer to a change whose `if_version` does not match.
absl::Status SettingChangedError();

// Belongs to the apply thread. Readers use ReadSettings on their own snapshot.
class SettingTable {
 public:
  absl::Status Open(const EngineSnapshot& snapshot);

  // A status is the command's answer. After an error nothing has changed.
  absl::Status Apply(const stelepb::SettingChange& change, raft::Index index, WriteBatch* batch);

  // The settings under pki/, which apply reads, with the changes of the present pass.
  auto certificates() const { return std::views::values(certificates_); }

 private:
  std::map<std::string, stelepb::Setting> certificates_;
  std::map<std::string, std::uint64_t, std::less<>> versions_;
};

// The settings whose names begin with `prefix`, by name.
absl::StatusOr<std::vector<stelepb::Setting>> ReadSettings(const EngineSnapshot& snapshot,
                                                           std::string_view prefix);

}  // namespace stele::storage
