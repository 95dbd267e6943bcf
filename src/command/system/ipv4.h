// IPv4 addresses and subnets as numbers. Text that is made from them is safe in any configuration.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <optional>
#include <string>

namespace stele {

struct Ipv4 {
  uint32_t bits = 0;

  static std::optional<Ipv4> Parse(const std::string& text);
  std::string Text() const;
  // A locally administered MAC address that no other IP address has.
  std::string Mac() const;

  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the generated code
  auto operator<=>(const Ipv4&) const = default;
};

// `10.0.0.0/8` or `fd00::/8`. An IPv4 network is in its IPv6-mapped form, and 96 bits longer.
struct IpNetwork {
  std::array<uint8_t, 16> address = {};
  uint32_t length = 0;

  static std::optional<IpNetwork> Parse(const std::string& text);
};

struct Subnet {
  Ipv4 first;
  int length = 32;

  // `10.0.0.0/8`, without bits beyond the prefix.
  static std::optional<Subnet> Parse(const std::string& text);
  std::string Text() const;

  Ipv4 At(uint32_t offset) const { return {first.bits + offset}; }
  bool Contains(Ipv4 address) const;
  bool Overlaps(const Subnet& other) const {
    return Contains(other.first) || other.Contains(first);
  }

  bool operator==(const Subnet&) const = default;
};

}  // namespace stele
