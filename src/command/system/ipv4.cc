#include "src/command/system/ipv4.h"

#include <arpa/inet.h>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace stele {
namespace {

constexpr uint32_t kMappedBits = 96;

uint32_t MaskOf(int length) { return length == 0 ? 0 : ~uint32_t{0} << (32 - length); }

}  // namespace

std::optional<Ipv4> Ipv4::Parse(const std::string& text) {
  in_addr parsed = {};
  if (text.find('\0') != std::string::npos || inet_pton(AF_INET, text.c_str(), &parsed) != 1) {
    return std::nullopt;
  }
  return Ipv4{ntohl(parsed.s_addr)};
}

std::string Ipv4::Text() const {
  return absl::StrCat(bits >> 24, ".", bits >> 16 & 255, ".", bits >> 8 & 255, ".", bits & 255);
}

std::string Ipv4::Mac() const {
  return absl::StrFormat("02:53:%02x:%02x:%02x:%02x", bits >> 24, bits >> 16 & 255, bits >> 8 & 255,
                         bits & 255);
}

std::optional<IpNetwork> IpNetwork::Parse(const std::string& text) {
  const size_t slash = text.find('/');
  const bool is_ipv4 = !text.contains(':');
  const std::string address = (is_ipv4 ? "::ffff:" : "") + text.substr(0, slash);
  IpNetwork network;
  if (slash == std::string::npos || !absl::SimpleAtoi(text.substr(slash + 1), &network.length) ||
      network.length > (is_ipv4 ? 32U : 128U) || (is_ipv4 && !Ipv4::Parse(text.substr(0, slash))) ||
      inet_pton(AF_INET6, address.c_str(), network.address.data()) != 1) {
    return std::nullopt;
  }
  if (is_ipv4) network.length += kMappedBits;
  return network;
}

std::optional<Subnet> Subnet::Parse(const std::string& text) {
  const std::optional<IpNetwork> network = IpNetwork::Parse(text);
  const std::optional<Ipv4> first = Ipv4::Parse(text.substr(0, text.find('/')));
  if (!network || !first) return std::nullopt;
  const Subnet subnet = {*first, static_cast<int>(network->length - kMappedBits)};
  return subnet.Contains(*first) ? std::optional(subnet) : std::nullopt;
}

std::string Subnet::Text() const { return absl::StrCat(first.Text(), "/", length); }

bool Subnet::Contains(Ipv4 address) const { return (address.bits & MaskOf(length)) == first.bits; }

}  // namespace stele
