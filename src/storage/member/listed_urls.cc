#include "src/storage/member/listed_urls.h"

#include <algorithm>

#include "src/base/socket_address.h"
#include "src/base/url.h"

namespace stele::server {
namespace {

// Empty if the host is not known.
std::vector<std::string> AddressesOf(const Url& url) {
  std::vector<std::string> texts;
  const absl::StatusOr<std::vector<SocketAddress>> addresses = ParseSocketAddress(url.HostPort());
  if (!addresses.ok()) return texts;
  for (const SocketAddress& address : *addresses) texts.push_back(address.ToString());
  return texts;
}

bool ShareAnAddress(const std::string& one_text, const std::string& other_text) {
  const absl::StatusOr<Url> one = ParseUrl(one_text);
  const absl::StatusOr<Url> other = ParseUrl(other_text);
  if (!one.ok() || !other.ok() || one->tls != other->tls || one->port != other->port) return false;
  const std::vector<std::string> addresses = AddressesOf(*one);
  return std::ranges::find_first_of(addresses, AddressesOf(*other)) != addresses.end();
}

bool LeadToSamePlaces(const std::vector<std::string>& urls, std::vector<std::string> unmatched) {
  if (urls.size() != unmatched.size()) return false;
  for (const std::string& url : urls) {
    auto match = std::ranges::find(unmatched, url);
    if (match == unmatched.end()) {
      match = std::ranges::find_if(
          unmatched, [&url](const std::string& other) { return ShareAnAddress(url, other); });
    }
    if (match == unmatched.end()) return false;
    unmatched.erase(match);
  }
  return true;
}

}  // namespace

std::vector<std::string> AsListed(const std::vector<InitialMember>& members,
                                  const std::string& name, std::vector<std::string> advertised) {
  const auto self = std::ranges::find(members, name, &InitialMember::name);
  if (self == members.end() || !LeadToSamePlaces(self->peer_urls, advertised)) return advertised;
  return self->peer_urls;
}

std::string UnresolvedUrl(const std::vector<InitialMember>& members, const std::string& name,
                          std::vector<std::string> advertised) {
  const auto self = std::ranges::find(members, name, &InitialMember::name);
  if (self == members.end() || self->peer_urls.size() != advertised.size() ||
      std::ranges::is_permutation(self->peer_urls, advertised)) {
    return "";
  }
  advertised.insert(advertised.end(), self->peer_urls.begin(), self->peer_urls.end());
  for (const std::string& text : advertised) {
    const absl::StatusOr<Url> url = ParseUrl(text);
    if (url.ok() && AddressesOf(*url).empty()) return text;
  }
  return "";
}

}  // namespace stele::server
