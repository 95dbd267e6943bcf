#include "src/fleet/network/logins.h"

#include <netinet/in.h>
#include <utmp.h>

#include <fstream>

namespace stele::fleet::network {

VitalAddresses PastLogins() {
  VitalAddresses addresses;
  for (const char* path : {_PATH_WTMP, _PATH_WTMP ".1"}) {
    std::ifstream file(path, std::ios::binary);
    for (utmp entry = {}; file.read(reinterpret_cast<char*>(&entry), sizeof(entry));) {
      const auto& words = entry.ut_addr_v6;
      const bool is_ipv4 = words[0] != 0 && words[1] == 0 && words[2] == 0 && words[3] == 0;
      if (entry.ut_type != USER_PROCESS || !is_ipv4) continue;
      addresses[Ipv4{ntohl(static_cast<uint32_t>(words[0]))}] = "a user's machine";
    }
  }
  return addresses;
}

}  // namespace stele::fleet::network
