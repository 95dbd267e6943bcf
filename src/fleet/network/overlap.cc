#include "src/fleet/network/overlap.h"

#include <netinet/in.h>

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace stele::fleet::network {
namespace {

// `0100007F:0016`, or the same address mapped to IPv6.
std::optional<Ipv4> KernelAddress(absl::string_view text) {
  text = absl::StripPrefix(text.substr(0, text.find(':')), "0000000000000000FFFF0000");
  uint32_t bits = 0;
  if (text.size() != 8 || !absl::SimpleHexAtoi(text, &bits)) return std::nullopt;
  return Ipv4{ntohl(bits)};
}

}  // namespace

std::set<Ipv4> ConnectedPeers(const std::string& table, const std::optional<Subnet>& own_subnet) {
  constexpr char kEstablished[] = "01";
  std::set<Ipv4> peers;
  for (const absl::string_view line : absl::StrSplit(table, '\n')) {
    const std::vector<absl::string_view> fields = absl::StrSplit(line, ' ', absl::SkipEmpty());
    if (fields.size() < 4 || fields[3] != kEstablished) continue;
    const std::optional<Ipv4> local = KernelAddress(fields[1]);
    const std::optional<Ipv4> peer = KernelAddress(fields[2]);
    if (local && peer && !(own_subnet && own_subnet->Contains(*local))) peers.insert(*peer);
  }
  return peers;
}

bool IsOfFleet(Ipv4 address, const View& view, const HostDevices& devices) {
  const auto leads_there = [address](const Route& route) {
    return IsOwnDevice(route.device) && route.destination.Contains(address);
  };
  return std::ranges::any_of(devices.routes, leads_there) || ValidEndpoints(view).contains(address);
}

std::vector<NetworkFault> OverlappingRoutes(const Plan& plan, const HostDevices& devices) {
  constexpr size_t kMaxFaults = 4;
  std::vector<NetworkFault> faults;
  if (!plan.is_active) return faults;
  const std::vector<Subnet> used = UsedSubnets(plan);
  for (const Route& route : devices.routes) {
    if (IsOwnDevice(route.device) || !Competes(route.destination, plan.settings.range)) continue;
    const auto subnet = std::ranges::find_if(
        used, [&route](const Subnet& each) { return each.Overlaps(route.destination); });
    if (subnet == used.end() || faults.size() == kMaxFaults) continue;
    faults.push_back(
        {fault::kOverlap, absl::StrCat("the route to ", route.destination.Text(),
                                       route.device.empty() ? "" : " through ", route.device,
                                       " overlaps ", subnet->Text(), ", which the fleet uses")});
  }
  return faults;
}

}  // namespace stele::fleet::network
