// The keys, names and labels of services, which the client library and the commands share.
// docs/formats.md describes the records.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace stele {

inline constexpr int64_t kServiceTtlSeconds = 2;
inline constexpr int64_t kDefaultServiceWeight = 100;

// The key of an instance's report is this and the key of its record.
inline constexpr char kHealthRoot[] = "/stele/health";
// The key of an instance's drain is that of its report and this.
inline constexpr char kDrainSuffix[] = "@drain";
// Likewise for the key that says that an instance should run. It has no lease, so it outlives an
// instance that nobody has stopped, and the history of its end.
inline constexpr char kExpectedSuffix[] = "@expected";

// The value of a drain or an expectation is an object. Release 0.7.0 stored an array of one.
inline std::string OnlyItemOf(const std::string& value) {
  return value.starts_with("[{") && value.ends_with("}]") ? value.substr(1, value.size() - 2)
                                                          : value;
}
// Followed by a host's name or address in lower case.
inline constexpr char kHostDrainsPrefix[] = "/stele/health/hosts/";

// `/skydns/internal/fleet/` for `fleet.internal`.
std::string ServicePrefix(std::string_view domain);

std::string ServiceKey(std::string_view domain, std::string_view service, std::string_view id);

// `text` in lower case, with `-` for each character that does not belong in a label, and cut to 63
// characters.
std::string DnsLabel(std::string_view text);

// It follows from the address, so that a restarted program replaces its old record.
std::string InstanceNameOf(const std::string& address);

// `10.0.0.1:80`, `[fd00::1]:80`.
std::string HostAndPort(const std::string& host, int64_t port);
// The reverse. Returns false for any other form, and for a port below 1.
bool SplitHostAndPort(const std::string& address, std::string* host, int64_t* port);

// These return the rule that is broken, or an empty text.
std::string TagProblem(const std::string& tag);
std::string MetaProblem(const std::string& name, const std::string& value);

}  // namespace stele
