#include "src/client/endpoints.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/url.h"

namespace stele::client {
namespace {

constexpr int kDefaultPort = 2379;
constexpr int kPortMax = 65535;

absl::Status Unusable(const std::string& text, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("endpoint \"", text, "\" ", why));
}

// Splits host and port; the port is empty when there is none. An IPv6 address needs its brackets.
std::pair<std::string, std::string> SplitPort(const std::string& address) {
  const size_t colon = address.rfind(':');
  const size_t bracket = address.rfind(']');
  const bool has_port =
      colon != std::string::npos && (bracket == std::string::npos || colon > bracket);
  if (!has_port) return {address, ""};
  return {address.substr(0, colon), address.substr(colon + 1)};
}

}  // namespace

std::string Endpoint::Host() const {
  const std::string host = SplitPort(authority).first;
  return std::string(absl::StripSuffix(absl::StripPrefix(host, "["), "]"));
}

absl::StatusOr<Endpoint> ParseEndpoint(const std::string& text) {
  std::string address(absl::StripAsciiWhitespace(text));
  // "unix:2379" is a host with a port.
  const std::string after_colon = address.substr(address.find(':') + 1);
  const bool is_port =
      !after_colon.empty() && std::ranges::all_of(after_colon, absl::ascii_isdigit);
  if (!is_port && (address.starts_with("unix:") || address.starts_with("unixs:"))) {
    const absl::StatusOr<server::Url> url = server::ParseUrl(address);
    if (!url.ok()) return Unusable(text, "needs a socket path of 1 to 107 bytes");
    return Endpoint{text, url->host, url->tls ? Scheme::kHttps : Scheme::kNone, url->socket_path};
  }
  Scheme scheme = Scheme::kNone;
  if (const size_t scheme_end = address.find("://"); scheme_end != std::string::npos) {
    const std::string name = absl::AsciiStrToLower(address.substr(0, scheme_end));
    if (name != "http" && name != "https") {
      return Unusable(text, "has a scheme other than http, https, unix and unixs");
    }
    scheme = name == "http" ? Scheme::kHttp : Scheme::kHttps;
    address = address.substr(scheme_end + 3);
  }
  address = std::string(absl::StripSuffix(address, "/"));
  if (absl::StrContains(address, "/")) return Unusable(text, "must not have a path");
  if (std::ranges::any_of(address, absl::ascii_isspace)) return Unusable(text, "contains a space");
  auto [host, port] = SplitPort(address);
  if (host.empty() && port.empty()) return Unusable(text, "has no host");
  if (host.empty()) host = "localhost";  // as etcd's clients take ":2379"
  if (port.empty()) port = std::to_string(kDefaultPort);
  int number = 0;
  if (!absl::SimpleAtoi(port, &number) || number <= 0 || number > kPortMax) {
    return Unusable(text, "has no valid port");
  }
  return Endpoint{text, absl::StrCat(host, ":", number), scheme};
}

absl::StatusOr<std::vector<Endpoint>> ParseEndpoints(const std::string& list) {
  std::vector<Endpoint> endpoints;
  for (const auto& part : absl::StrSplit(list, ',')) {
    const std::string text(absl::StripAsciiWhitespace(part));
    if (text.empty()) continue;
    auto endpoint = ParseEndpoint(text);
    if (!endpoint.ok()) return endpoint.status();
    endpoints.push_back(*std::move(endpoint));
  }
  if (endpoints.empty()) return absl::InvalidArgumentError("no endpoint is given");
  return endpoints;
}

}  // namespace stele::client
