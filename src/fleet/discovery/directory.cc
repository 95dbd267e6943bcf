#include "src/fleet/discovery/directory.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace stele::fleet {
namespace {

bool IsOn(const Endpoint& client, const Attachment& attachment) {
  return std::ranges::contains(client.networks, attachment.network, &Attachment::network);
}

template <typename Value>
const Value& ValueAt(const std::map<std::string, Value>& map, const std::string& key) {
  static const Value absent = {};
  const auto found = map.find(key);
  return found == map.end() ? absent : found->second;
}

}  // namespace

Directory::Directory(Subnet range, std::set<Ipv4> subnets, std::vector<Service> services,
                     std::vector<Endpoint> endpoints)
    : range_(range), subnets_(std::move(subnets)) {
  for (Service& service : services) {
    const std::string job = service.job.name;
    for (const Attachment& attachment : service.job.networks) {
      for (const std::string& name : attachment.names) {
        aliases_[absl::AsciiStrToLower(name)].insert(job);
      }
    }
    if (!service.job.domains.empty()) publishers_[80].insert(job);
    if (!service.job.domains.empty()) publishers_[443].insert(job);
    services_[job] = std::move(service);
  }
  for (Endpoint& endpoint : endpoints) {
    const std::string address = endpoint.address;
    job_addresses_[endpoint.job].push_back(address);
    instance_addresses_[endpoint.id] = address;
    for (const Port& port : endpoint.ports) publishers_[port.host].insert(endpoint.job);
    endpoints_[address] = std::move(endpoint);
  }
}

PrivateNames::Client Directory::ClientAt(const std::string& address) const {
  const Endpoint* const endpoint = EndpointAt(address);
  if (endpoint == nullptr) return IsForContainers(address) ? Client::kUnknown : Client::kOutside;
  return ReachesOutside(*endpoint) ? Client::kOpen : Client::kIsolated;
}

bool Directory::IsInRange(const std::string& address) const {
  return range_.Contains(Ipv4::Parse(address).value_or(Ipv4()));
}

bool Directory::IsForContainers(const std::string& address) const {
  const uint32_t bits = Ipv4::Parse(address).value_or(Ipv4()).bits;
  return bits % 256 > 1 && subnets_.contains({bits - bits % 256}) && !services_.empty();
}

const Endpoint* Directory::EndpointAt(const std::string& address) const {
  const auto found = endpoints_.find(address);
  return found == endpoints_.end() ? nullptr : &found->second;
}

std::vector<const Directory::Service*> Directory::ServicesNamed(const Endpoint& client,
                                                                const std::string& name) const {
  const auto gives_name = [&](const Attachment& attachment) {
    return IsOn(client, attachment) && std::ranges::any_of(attachment.names, [&](const auto& each) {
             return absl::EqualsIgnoreCase(each, name);
           });
  };
  std::vector<const Service*> found;
  for (const std::string& job : ValueAt(aliases_, name)) {
    const Service& service = services_.at(job);
    if (std::ranges::any_of(service.job.networks, gives_name)) found.push_back(&service);
  }
  const std::string& project = ValueAt(services_, client.job).job.project;
  const auto is_foreign = [&project](const Service* each) { return each->job.project != project; };
  if (!std::ranges::all_of(found, is_foreign)) std::erase_if(found, is_foreign);
  const Service& job = ValueAt(services_, name);
  if (found.empty() && SharesNetwork(client, job.job.networks)) found.push_back(&job);
  return found;
}

Strings Directory::AddressesOf(const Endpoint& client, const std::string& name) const {
  Strings addresses;
  for (const Service* service : ServicesNamed(client, name)) addresses.push_back(service->address);
  if (!addresses.empty()) return addresses;
  if (IsShadowed(name) && !Hides(client, name)) return {services_.at(name).address};
  constexpr std::string_view kTasks = "tasks.";
  if (name.starts_with(kTasks)) {
    for (const Service* service : ServicesNamed(client, name.substr(kTasks.size()))) {
      const Strings& instances = ValueAt(job_addresses_, service->job.name);
      addresses.insert(addresses.end(), instances.begin(), instances.end());
    }
  } else if (const Endpoint* instance = EndpointAt(ValueAt(instance_addresses_, name))) {
    addresses.push_back(instance->address);
  }
  std::erase_if(addresses, [&](const std::string& address) {
    return !SharesNetwork(client, endpoints_.at(address).networks);
  });
  return addresses;
}

bool Directory::IsShadowed(const std::string& job) const {
  if (!services_.contains(job)) return false;
  for (const std::string& address : ValueAt(job_addresses_, job)) {
    for (const Port& port : endpoints_.at(address).ports) {
      const auto found = publishers_.find(port.container);
      if (found != publishers_.end() && !found->second.contains(job)) return true;
    }
  }
  return false;
}

std::string Directory::JobNamed(const Endpoint& client, const std::string& name) const {
  const std::vector<const Service*> found = ServicesNamed(client, name);
  if (found.empty()) return IsShadowed(name) && !Hides(client, name) ? name : "";
  return found.front()->job.name;
}

bool Directory::Hides(const Endpoint& client, const std::string& name) const {
  std::set<std::string> projects;
  for (const std::string& job : ValueAt(aliases_, name)) {
    projects.insert(services_.at(job).job.project);
  }
  const std::string& own = ValueAt(services_, client.job).job.project;
  if (!own.empty() && projects.contains(own)) return true;
  if (!services_.contains(name)) return false;
  projects.insert(services_.at(name).job.project);
  const auto is_published = [this](const std::string& address) {
    return std::ranges::contains(endpoints_.at(address).ports, false, &Port::unpublished);
  };
  const Strings& instances = ValueAt(job_addresses_, name);
  return projects.size() > 1 ||
         (!instances.empty() && std::ranges::none_of(instances, is_published));
}

bool SharesNetwork(const Endpoint& client, const std::vector<Attachment>& networks) {
  return std::ranges::any_of(networks, [&](const Attachment& each) { return IsOn(client, each); });
}

bool ReachesOutside(const Endpoint& endpoint) {
  return std::ranges::contains(endpoint.networks, false, &Attachment::internal);
}

}  // namespace stele::fleet
