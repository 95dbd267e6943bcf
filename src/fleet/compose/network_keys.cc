#include "src/fleet/compose/network_keys.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet::compose {
namespace {

// Returns the port in the short syntax.
std::string ReadLongPort(const Setting& item) {
  Section keys(item);
  std::string target;
  std::string published;
  std::string address;
  std::string protocol = "tcp";
  keys["target"].Read(target);
  keys["published"].Read(published);
  keys["host_ip"].Read(address);
  keys["protocol"].Read(protocol);
  keys["mode"].IndexIn({"host", "ingress"});
  keys["name"].Text();
  keys["app_protocol"].Text();
  return absl::StrCat(address, ":", published, ":", target, "/", protocol);
}

std::vector<Port> ReadPorts(const Setting& setting) {
  constexpr size_t kMaxPorts = 10'000;
  std::vector<Port> ports;
  for (const Setting& item : setting.Items()) {
    const std::optional<std::vector<Port>> range =
        item.is_map() ? item.Checked(ParsePorts(ReadLongPort(item))) : item.Parse(ParsePorts);
    for (Port port : range.value_or(std::vector<Port>())) {
      port.local = item.At("mode").node().text == "host";
      ports.push_back(port);
    }
    if (ports.size() > kMaxPorts) {
      setting.Error("has more than 10000 ports; use network_mode: host");
      return {};
    }
  }
  return ports;
}

void ReadAllPorts(Section& service, ContainerSpec& spec) {
  spec.ports = ReadPorts(service["ports"]);
  std::vector<Port> exposed = ReadPorts(service["expose"]);
  if (std::ranges::any_of(exposed, [](const Port& port) { return port.host != 0; })) {
    service["expose"].Error("takes only container ports; put HOST:CONTAINER under `ports`");
  }
  for (Port& port : exposed) port.unpublished = true;
  if (spec.ports.empty()) spec.ports = exposed;
}

void AddName(const Setting& where, const std::string& name, Attachment& attachment) {
  const std::string lower = absl::AsciiStrToLower(name);
  if (name.empty() || std::ranges::contains(attachment.names, lower)) return;
  if (!ValidateHostName(lower).ok()) return where.Warn(Quoted(name) + " cannot be a name in DNS");
  attachment.names.push_back(lower);
}

// A network has the name that Compose gives it, so that another project can join it by that.
Attachment AttachmentTo(const std::string& key, const Project& project) {
  Attachment attachment = {absl::StrCat(project.name, "_", key)};
  const auto found = project.networks.find(key);
  if (found == project.networks.end()) return attachment;
  const Setting& definition = found->second;
  const Setting external = definition.At("external");
  bool is_external = external.is_map();
  if (!is_external) external.Read(is_external);
  if (is_external) attachment.network = key;
  external.At("name").Read(attachment.network);
  definition.At("name").Read(attachment.network);
  definition.At("internal").Read(attachment.internal);
  const std::string driver = definition.At("driver").Text().value_or("bridge");
  if (driver != "bridge" && driver != "overlay") {
    definition.At("driver").Warn("ignored: all networks are parts of the fleet's own");
  }
  for (const char* ignored : {"ipam", "enable_ipv6"}) {
    if (definition.At(ignored).present()) {
      definition.At(ignored).Warn("ignored: the fleet gives out IPv4 addresses");
    }
  }
  return attachment;
}

void ReadAttachments(const Setting& networks, const Project& project, ContainerSpec& spec) {
  for (const Setting& item : networks.is_map() ? networks.Entries() : networks.Items()) {
    Attachment& attachment = spec.networks.emplace_back(
        AttachmentTo(networks.is_map() ? item.node().key : item.node().text, project));
    for (const Setting& alias : item.At("aliases").Items()) {
      AddName(alias, alias.node().text, attachment);
    }
    for (const char* ignored : {"ipv4_address", "ipv6_address", "mac_address"}) {
      if (item.At(ignored).present()) {
        item.At(ignored).Warn("ignored: call the service by its name");
      }
    }
  }
  if (spec.networks.empty()) spec.networks.push_back(AttachmentTo("default", project));
}

}  // namespace

void ReadNetwork(Section& service, const std::string& name, const Project& project,
                 ContainerSpec& spec) {
  ReadAllPorts(service, spec);
  const Setting mode = service["network_mode"];
  const Setting networks = service["networks"];
  const Setting container_name = service["container_name"];
  const std::string& text = mode.node().text;
  if (text.starts_with("service:") || text.starts_with("container:")) {
    return mode.Error("not supported; instances of different services share no namespace");
  }
  if (!text.empty() || !mode.node().children.empty()) {
    mode.IndexIn({"host", "bridge", "default", "none"});
  }
  spec.host_network = text == "host";
  if (text == "none") spec.network_of = text;
  if (!text.empty() && text != "default") return;
  ReadAttachments(networks, project, spec);
  AddAlias(networks, name, spec);
  AddAlias(networks, spec.service, spec);
  AddAlias(container_name, container_name.node().text, spec);
  if (spec.options.hostname.find("{{") == std::string::npos) {
    AddAlias(service["hostname"], spec.options.hostname, spec);
  }
}

void AddAlias(const Setting& where, const std::string& name, ContainerSpec& spec) {
  for (Attachment& attachment : spec.networks) AddName(where, name, attachment);
}

std::vector<Domain> ReadDomains(const Setting& setting, const ContainerSpec& spec) {
  const auto first_port = std::ranges::find(spec.ports, "tcp", &Port::protocol);
  std::vector<Domain> domains;
  for (const Setting& item : setting.Items()) {
    Domain& domain = domains.emplace_back(Domain{item.node().text});
    if (item.is_map()) {
      Section keys(item);
      keys["name"].Read(domain.name);
      keys["port"].Read(domain.port);
      keys["tls_port"].Read(domain.tls_port);
      keys["https"].Read(domain.https);
    }
    absl::AsciiStrToLower(&domain.name);
    if (domain.port != 0 || domain.tls_port != 0) continue;
    constexpr int64_t kHttp = 80;
    constexpr int64_t kHttps = 443;
    if (std::ranges::contains(spec.ports, kHttps, &Port::container)) domain.tls_port = kHttps;
    domain.port = first_port == spec.ports.end() || first_port->container == kHttps
                      ? kHttp
                      : first_port->container;
  }
  if (!domains.empty() && spec.networks.empty()) {
    setting.Error("needs a service without `network_mode`");
  }
  return domains;
}

}  // namespace stele::fleet::compose
