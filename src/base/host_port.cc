#include "src/base/host_port.h"

#include <algorithm>
#include <charconv>

#include "absl/strings/ascii.h"

namespace stele {

absl::StatusOr<HostPort> ParseHostPort(std::string_view text) {
  const auto invalid = absl::InvalidArgumentError;
  const std::size_t colon = text.ends_with(']') ? std::string_view::npos : text.rfind(':');
  std::string_view host = text.substr(0, colon);
  if (host.starts_with('[')) {
    if (!host.ends_with(']')) return invalid("has an unfinished IPv6 address");
    host = host.substr(1, host.size() - 2);
  } else if (host.find(':') != std::string_view::npos) {
    return invalid("has an IPv6 address without brackets");
  }
  if (host.find_first_of("[]") != std::string_view::npos) {
    return invalid("has an unexpected bracket");
  }
  if (host.find(' ') != std::string_view::npos || std::ranges::any_of(host, absl::ascii_iscntrl)) {
    return invalid("has a space or a control character in its host");
  }
  HostPort result = {std::string(host), std::nullopt};
  const std::string_view port = colon == std::string_view::npos ? "" : text.substr(colon + 1);
  if (port.empty()) return result;
  const char* const end = port.data() + port.size();
  const auto [stop, error] = std::from_chars(port.data(), end, result.port.emplace());
  if (error != std::errc() || stop != end) return invalid("has no valid port");
  return result;
}

}  // namespace stele
