// A member's address as --advertise and --join take it, and the URLs that follow from it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/statusor.h"

namespace stele::pki {

struct Address {
  std::string host;           // without brackets
  std::uint16_t port = 2379;  // for clients

  // What ParseAddress reads; without the default port.
  std::string Text() const;
  std::string ClientUrl() const;
  std::string PeerUrl() const;
  std::string JoinUrl() const;
  bool IsLoopback() const;
};

// HOST, HOST:PORT, or a client URL.
absl::StatusOr<Address> ParseAddress(const std::string& text);

// 2 for http://store-2.store-headless:2380, the peer URL of a StatefulSet's pod.
std::optional<std::uint32_t> PodOrdinalOf(const std::string& url);
// The same URL for another pod. REQUIRES: PodOrdinalOf(url)
std::string WithPodOrdinal(const std::string& url, std::uint32_t ordinal);

}  // namespace stele::pki
