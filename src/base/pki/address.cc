#include "src/base/pki/address.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"
#include "src/base/url.h"

namespace stele::pki {
namespace {

constexpr int kPeerPortOffset = 1;
constexpr int kJoinPortOffset = 3;  // kubeadm and others serve metrics on 2381

std::string Bracketed(const std::string& host) {
  return host.find(':') == std::string::npos ? host : "[" + host + "]";
}

std::string HttpsUrl(const std::string& host, int port) {
  return absl::StrCat("https://", Bracketed(host), ":", port);
}

// Where the digits after the last dash of the host's first label begin and end.
std::optional<std::pair<std::size_t, std::size_t>> OrdinalSpan(const std::string& url) {
  const std::size_t scheme_end = url.find("://");
  if (scheme_end == std::string::npos) return std::nullopt;
  const std::size_t end = std::min(url.find_first_of(".:", scheme_end + 3), url.size());
  const std::size_t dash = url.find_last_not_of("0123456789", end - 1);
  if (url[dash] != '-' || dash + 1 == end) return std::nullopt;
  return std::pair(dash + 1, end);
}

}  // namespace

std::string Address::Text() const {
  return port == Address().port ? host : absl::StrCat(Bracketed(host), ":", port);
}

std::string Address::ClientUrl() const { return HttpsUrl(host, port); }
std::string Address::PeerUrl() const { return HttpsUrl(host, port + kPeerPortOffset); }
std::string Address::JoinUrl() const { return HttpsUrl(host, port + kJoinPortOffset); }

bool Address::IsLoopback() const {
  return host == "localhost" || host == "::1" || host.starts_with("127.");
}

absl::StatusOr<Address> ParseAddress(const std::string& text) {
  std::string url = text;
  if (url.find("://") == std::string::npos) {
    if (std::ranges::count(url, ':') > 1 && !url.starts_with('[')) url = Bracketed(url);
    if (url.ends_with(']') || url.find(':') == std::string::npos) {
      absl::StrAppend(&url, ":", Address().port);
    }
    url = "https://" + url;
  }
  const absl::StatusOr<server::Url> parsed = server::ParseUrl(url);
  const auto is_allowed = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_' || c == ':';
  };
  constexpr int kPortMax = 65535 - kJoinPortOffset;
  if (!parsed.ok() || parsed->host.empty() || !std::ranges::all_of(parsed->host, is_allowed) ||
      parsed->port == 0 || parsed->port > kPortMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", text::Printable(text), "' is not HOST or HOST:PORT with a port up to ", kPortMax));
  }
  if (parsed->host == "0.0.0.0" || parsed->host == "::") {
    return absl::InvalidArgumentError(absl::StrCat("other hosts cannot connect to ", parsed->host,
                                                   "; give the host's own address"));
  }
  return Address{parsed->host, parsed->port};
}

std::optional<std::uint32_t> PodOrdinalOf(const std::string& url) {
  const auto span = OrdinalSpan(url);
  std::uint32_t ordinal = 0;
  if (!span || !absl::SimpleAtoi(url.substr(span->first, span->second - span->first), &ordinal)) {
    return std::nullopt;
  }
  return ordinal;
}

std::string WithPodOrdinal(const std::string& url, std::uint32_t ordinal) {
  const auto span = OrdinalSpan(url);
  return span ? absl::StrCat(url.substr(0, span->first), ordinal, url.substr(span->second)) : url;
}

}  // namespace stele::pki
