#include "src/base/url.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_split.h"
#include "fmt/format.h"
#include "src/base/host_port.h"

namespace stele::server {
namespace {

// etcd takes unix://name:port for a file in the working directory, unix:///absolute and unix:path.
absl::StatusOr<Url> ParseUnixUrl(std::string_view text, bool tls) {
  constexpr std::size_t kPathBytesMax = 107;  // sockaddr_un
  std::string_view path = text.substr(text.find(':') + 1);
  if (path.starts_with("//")) path.remove_prefix(2);
  if (path.empty() || path.size() > kPathBytesMax ||
      std::ranges::any_of(path, absl::ascii_iscntrl)) {
    return absl::InvalidArgumentError(
        fmt::format("'{}' needs a socket path of 1 to {} bytes without control characters",
                    absl::CHexEscape(std::string(text)), kPathBytesMax));
  }
  return Url{
      .tls = tls, .host = HostOfSocketPath(path), .port = 0, .socket_path = std::string(path)};
}

}  // namespace

std::string HostOfSocketPath(std::string_view path) {
  const std::string_view file = path.substr(path.rfind('/') + 1);
  const std::string_view host = file.substr(0, file.rfind(':'));
  return host.empty() ? "localhost" : std::string(host);
}

std::string Url::HostPort() const {
  if (!socket_path.empty()) return "unix:" + socket_path;
  return host.find(':') == std::string::npos ? fmt::format("{}:{}", host, port)
                                             : fmt::format("[{}]:{}", host, port);
}

absl::StatusOr<Url> ParseUrl(std::string_view text) {
  const auto invalid = [&](std::string_view why) {
    std::string shown(text);
    if (std::ranges::any_of(shown, absl::ascii_iscntrl)) shown = absl::CHexEscape(shown);
    return absl::InvalidArgumentError(fmt::format("'{}' {}", shown, why));
  };
  constexpr std::string_view kPlain = "http://";
  constexpr std::string_view kTls = "https://";
  const std::string start = absl::AsciiStrToLower(std::string(text.substr(0, kTls.size())));
  if (start.starts_with("unix:") || start.starts_with("unixs:")) {
    return ParseUnixUrl(text, start.starts_with("unixs:"));
  }
  Url url;
  url.tls = start.starts_with(kTls);
  if (!url.tls && !start.starts_with(kPlain)) {
    return invalid(
        "is not of the form http://host:port, https://host:port, unix://path or unixs://path");
  }
  std::string_view authority = text.substr(url.tls ? kTls.size() : kPlain.size());
  if (authority.ends_with('/')) authority.remove_suffix(1);
  if (authority.find_first_of("/?#@") != std::string_view::npos) {
    return invalid("has more than a host and a port");
  }
  const absl::StatusOr<HostPort> address = ParseHostPort(authority);
  if (!address.ok()) return invalid(std::string(address.status().message()));
  if (!address->port) return invalid("has no port");
  if (address->host.empty()) return invalid("has no host");
  url.host = address->host;
  url.port = *address->port;
  return url;
}

std::vector<std::string> SplitList(std::string_view text) {
  std::vector<std::string> parts =
      absl::StrSplit(absl::string_view(text.data(), text.size()), ',', absl::SkipWhitespace());
  for (std::string& part : parts) absl::StripAsciiWhitespace(&part);
  return parts;
}

}  // namespace stele::server
