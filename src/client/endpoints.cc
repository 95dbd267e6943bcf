#include "src/client/endpoints.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/host_port.h"
#include "src/base/service_names.h"
#include "src/base/url.h"

namespace stele::client {
namespace {

constexpr std::uint16_t kDefaultPort = 2379;

absl::Status Unusable(const std::string& text, const std::string& why) {
  return absl::InvalidArgumentError(absl::StrCat("endpoint \"", text, "\" ", why));
}

}  // namespace

std::string Endpoint::Host() const {
  const absl::StatusOr<HostPort> address = ParseHostPort(authority);
  return address.ok() && socket_path.empty() ? address->host : authority;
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
  const absl::StatusOr<HostPort> given = ParseHostPort(address);
  if (!given.ok()) return Unusable(text, std::string(given.status().message()));
  if (given->host.empty() && !given->port) return Unusable(text, "has no host");
  if (given->port == 0) return Unusable(text, "has no valid port");
  // etcd's clients take ":2379" for this host.
  const std::string host = given->host.empty() ? "localhost" : given->host;
  return Endpoint{text, HostAndPort(host, given->port.value_or(kDefaultPort)), scheme};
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
