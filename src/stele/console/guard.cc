#include "src/stele/console/guard.h"

#include <arpa/inet.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::console {

absl::StatusOr<ListenAddress> ParseListenAddress(const std::string& text) {
  const std::size_t colon = text.rfind(':');
  ListenAddress address = {text.substr(0, colon)};
  if (colon == std::string::npos || !absl::SimpleAtoi(text.substr(colon + 1), &address.port) ||
      address.port < 0 || address.port > 65535) {
    return absl::InvalidArgumentError(absl::StrCat("--listen ", text::Quoted(text),
                                                   " must be HOST:PORT, such as 127.0.0.1:2390"));
  }
  if (address.host == "localhost") address.host = "127.0.0.1";
  in_addr ip{};
  const bool is_ipv4_loopback = inet_pton(AF_INET, address.host.c_str(), &ip) == 1 &&
                                ntohl(ip.s_addr) >> 24U == IN_LOOPBACKNET;
  if (is_ipv4_loopback || address.host == "[::1]") return address;
  return absl::InvalidArgumentError(
      absl::StrCat("--listen ", text::Quoted(text),
                   " is not a loopback address; use 127.0.0.1, [::1] or localhost, and reach the "
                   "console from another machine through `ssh -L`"));
}

absl::StatusOr<std::string> RandomToken() {
  std::string bytes(24, '\0');
  if (getentropy(bytes.data(), bytes.size()) != 0) {
    return absl::InternalError("the system gives no random numbers for the console's token");
  }
  return absl::BytesToHexString(bytes);
}

bool IsSameToken(const std::string& given, const std::string& token) {
  if (given.size() != token.size()) return false;
  int difference = 0;
  for (std::size_t i = 0; i < token.size(); ++i) difference |= given[i] ^ token[i];
  return difference == 0;
}

bool IsOwnHost(const std::string& header, const ListenAddress& address) {
  std::string host = header;
  if (const std::size_t colon = host.rfind(':');
      colon != std::string::npos && !host.ends_with(']')) {
    if (!std::ranges::all_of(host.substr(colon + 1), absl::ascii_isdigit)) return false;
    host.resize(colon);
  }
  return host == address.host || host == "localhost" || host == "127.0.0.1" || host == "[::1]";
}

}  // namespace stele::console
