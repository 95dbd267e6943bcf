#include "src/fleet/daemon/host_identity.h"

#include <ifaddrs.h>
#include <netdb.h>
#include <netpacket/packet.h>

#include <algorithm>
#include <array>

#include "absl/strings/str_join.h"
#include "src/command/system/files.h"
#include "src/command/system/log.h"
#include "src/fleet/agent/copied_disk.h"
#include "src/fleet/engine/docker_engine.h"
#include "src/fleet/engine/former_names.h"
#include "src/fleet/model/volume_records.h"

namespace stele::fleet {
namespace {

// By IP address. It is empty for a device that has none.
StringMap MacAddresses() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return {};
  StringMap by_device;
  StringMap by_address;
  // The list has the devices before their IP addresses.
  for (const ifaddrs* each = list; each != nullptr; each = each->ifa_next) {
    if (each->ifa_addr == nullptr) continue;
    std::array<char, NI_MAXHOST> text = {};
    if (each->ifa_addr->sa_family == AF_PACKET) {
      const std::string mac =
          absl::StrJoin(reinterpret_cast<const sockaddr_ll*>(each->ifa_addr)->sll_addr, ".");
      if (mac.find_first_not_of("0.") != std::string::npos) by_device[each->ifa_name] = mac;
    } else if (getnameinfo(each->ifa_addr, sizeof(sockaddr_in6), text.data(), text.size(), nullptr,
                           0, NI_NUMERICHOST) == 0) {
      by_address[text.data()] = by_device[each->ifa_name];
    }
  }
  freeifaddrs(list);
  return by_address;
}

// A clone that can run beside its original has another IP address and another MAC address.
bool IsSameMachine(StringMap then, StringMap now, const StringMap& macs) {
  const bool has_uuids = !then["uuid"].empty() && !now["uuid"].empty();
  if (has_uuids && then["uuid"] != now["uuid"]) return false;
  if (then["address"] == now["address"]) return true;
  if (then["mac"].empty()) return has_uuids;
  return std::ranges::any_of(macs, [&](const auto& each) { return each.second == then["mac"]; });
}

absl::Status MarkAsCopy(const std::filesystem::path& state, const std::string& address) {
  SavedMark mark = DecodeSavedMark(ContentOf(state / kMarkFile)).value_or(SavedMark());
  if (mark.low == 0) return absl::OkStatus();
  mark.id = CopiedMarkId(mark.id, address);
  return WriteDurably(state / kMarkFile, Encode(mark));
}

}  // namespace

absl::Status RecordHostIdentity(const std::filesystem::path& state, const Host& host) {
  const std::filesystem::path file = state / "identity";
  StringMap macs = MacAddresses();
  const StringMap now = {{"name", host.name},
                         {"address", host.address},
                         {"mac", macs[host.address]},
                         {"uuid", ContentOf("/sys/class/dmi/id/product_uuid")}};
  StringMap then;
  FromJson(Json::parse(ContentOf(file), nullptr, /*allow_exceptions=*/false), then);
  if (then == now) return absl::OkStatus();
  absl::Status status;
  if (then["name"] == host.name) {
    if (IsSameMachine(then, now, macs)) {
      LogWarning(
          "this host's IP or MAC address has changed; if it is a clone, its volumes may be stale");
    } else {
      status = MarkAsCopy(state, host.address);
    }
  } else if (!then["name"].empty()) {
    LogWarning("this host was named " + then["name"] + "; taking over that name's containers");
    status = AddFormerName(state, then["name"]);
  }
  if (!status.ok()) return status;
  // The agent must also start on a full disk.
  status = WriteDurably(file, JsonText(now));
  if (!status.ok()) LogWarning(std::string(status.message()));
  return absl::OkStatus();
}

}  // namespace stele::fleet
