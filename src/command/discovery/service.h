// Service records in the layout of SkyDNS, which CoreDNS also reads:
// /skydns/internal/fleet/web/ID answers for web.fleet.internal.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace stele {

inline constexpr std::string_view kDefaultDomain = "fleet.internal";
inline constexpr int64_t kServiceTtlSeconds = 2;

// `/skydns/internal/fleet/` for `fleet.internal`.
std::string ServicePrefix(std::string_view domain);

std::string ServiceKey(std::string_view domain, std::string_view service, std::string_view id);

// A port of 0 means that the service has only an address.
std::string ServiceValue(const std::string& host, int64_t port);

}  // namespace stele
