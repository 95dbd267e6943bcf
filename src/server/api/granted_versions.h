// The versions of lock and election keys that this member has recently granted. No clean-up can
// delete such a version, so a repeated call may be granted it without a write, as in etcd. To
// forget one is harmless. Thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <functional>
#include <string_view>

namespace stele::server {

class GrantedVersions {
 public:
  void Add(std::string_view key, std::int64_t mod_revision) {
    const std::uint64_t print = Fingerprint(key, mod_revision);
    slots_[print % slots_.size()] = print;
  }
  bool Contains(std::string_view key, std::int64_t mod_revision) const {
    const std::uint64_t print = Fingerprint(key, mod_revision);
    return slots_[print % slots_.size()] == print;
  }

 private:
  static std::uint64_t Fingerprint(std::string_view key, std::int64_t mod_revision) {
    return std::hash<std::string_view>()(key) + static_cast<std::uint64_t>(mod_revision);
  }

  std::array<std::atomic<std::uint64_t>, 8192> slots_ = {};
};

}  // namespace stele::server
