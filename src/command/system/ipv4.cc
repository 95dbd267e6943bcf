#include "src/command/system/ipv4.h"

#include <arpa/inet.h>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace stele {
namespace {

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

std::optional<Subnet> Subnet::Parse(const std::string& text) {
  const size_t slash = text.find('/');
  const std::optional<Ipv4> address = Ipv4::Parse(text.substr(0, slash));
  int prefix = 0;
  if (!address || slash == std::string::npos ||
      !absl::SimpleAtoi(text.substr(slash + 1), &prefix) || prefix < 0 || prefix > 32 ||
      (address->bits & ~MaskOf(prefix)) != 0) {
    return std::nullopt;
  }
  return Subnet{*address, prefix};
}

std::string Subnet::Text() const { return absl::StrCat(first.Text(), "/", length); }

bool Subnet::Contains(Ipv4 address) const { return (address.bits & MaskOf(length)) == first.bits; }

}  // namespace stele
