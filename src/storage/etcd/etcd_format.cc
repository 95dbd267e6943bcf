#include "src/storage/etcd/etcd_format.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"
#include "src/storage/mvcc/key_codec.h"

namespace stele::storage {
namespace {

using EtcdRelease = std::pair<std::uint32_t, std::uint32_t>;

constexpr EtcdRelease kFirstWithoutV2Store = {3, 6};
constexpr EtcdRelease kNewestKnownRelease = {3, 8};
// A cluster has this version until its leader has heard from every member.
constexpr std::string_view kUndecidedVersion = "3.0.0";

// `text` is like "3.6.0".
std::optional<EtcdRelease> ParseEtcdRelease(const std::string& text) {
  const std::vector<std::string> parts = absl::StrSplit(text, '.');
  EtcdRelease release;
  const bool has_form = parts.size() >= 3 && absl::SimpleAtoi(parts[0], &release.first) &&
                        absl::SimpleAtoi(parts[1], &release.second);
  return has_form ? std::optional(release) : std::nullopt;
}

}  // namespace

absl::StatusOr<EtcdFormat> ReadEtcdFormat(const BoltFile& file) {
  std::string storage_version;  // since 3.6; a downgrade to 3.5 removes it
  bool has_term = false;        // since 3.5
  bool is_decided = false;
  absl::Status status = file.ForEach("meta", [&](std::string_view key, std::string_view value) {
    if (key == "storageVersion") storage_version = value;
    if (key == "term") has_term = true;
    return absl::OkStatus();
  });
  status.Update(file.ForEach("cluster", [&](std::string_view key, std::string_view value) {
    if (key == "clusterVersion") is_decided = value != kUndecidedVersion;
    return absl::OkStatus();
  }));
  if (!status.ok()) return status;
  if (storage_version.empty()) {
    return has_term && !is_decided ? EtcdFormat::kUndecided : EtcdFormat::kWithV2Store;
  }
  const std::optional<EtcdRelease> release = ParseEtcdRelease(storage_version);
  if (!release) return absl::DataLossError("the etcd data is corrupt: the storage version");
  if (*release > kNewestKnownRelease) {
    return absl::OutOfRangeError(fmt::format(
        "the data has the storage version of etcd {}.{}, and this release of Stele reads those up "
        "to {}.{}: use a newer Stele, or downgrade etcd",
        release->first, release->second, kNewestKnownRelease.first, kNewestKnownRelease.second));
  }
  return *release >= kFirstWithoutV2Store ? EtcdFormat::kWithoutV2Store : EtcdFormat::kWithV2Store;
}

absl::StatusOr<std::uint64_t> ConsistentIndex(const BoltFile& file) {
  std::uint64_t index = 0;
  absl::Status status = file.ForEach("meta", [&](std::string_view key, std::string_view value) {
    if (key != "consistent_index") return absl::OkStatus();
    if (value.size() != sizeof(index)) {
      return absl::DataLossError("the etcd data is corrupt: the consistent index");
    }
    index = LoadBigEndian64(value.data());
    return absl::OkStatus();
  });
  if (!status.ok()) return status;
  return index;
}

}  // namespace stele::storage
