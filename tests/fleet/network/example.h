// A small fleet, for the tests of the network's decisions.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "src/fleet/network/plan.h"

namespace stele::fleet::network {

inline Ipv4 Ip(const std::string& text) { return Ipv4::Parse(text).value(); }
inline Subnet Net(const std::string& text) { return Subnet::Parse(text).value(); }

// Host hN has the address 192.0.2.N and the subnet 10.80.2N.0/24.
inline View ThreeHosts() {
  View view = {true, true, true, Settings{Net(kDefaultRange)}};
  for (const std::string n : {"1", "2", "3"}) {
    view.claims[Ip("10.80.2" + n + ".0")] = {{"h" + n, Ip("192.0.2." + n), 1420}, 7};
  }
  return view;
}

// Its virtual address ends with the count of jobs so far. Its instances are JOB-1, JOB-2 and so on,
// and `places` are the ends of their addresses, such as `21.2` on h1.
inline void AddJob(View& view, const std::string& name, const std::string& project,
                   const std::vector<Attachment>& networks, const Strings& places,
                   const std::vector<Port>& ports = {}, std::vector<Domain> domains = {}) {
  const int64_t number = std::ssize(view.jobs) + 1;
  view.jobs[name] = {name, number, project, networks, std::move(domains)};
  int slot = 0;
  for (const std::string& place : places) {
    const std::string id = name + "-" + std::to_string(++slot);
    view.endpoints[id] = {id, name, "h" + place.substr(1, 1), "10.80." + place, networks, ports};
  }
}

inline Plan PlanOfH1(const View& view, std::set<std::string> ready = {},
                     std::set<HostPort> held = {}) {
  return MakePlan(view, {Net("10.80.21.0/24"), 1420, std::move(ready), std::move(held)});
}

}  // namespace stele::fleet::network
