// The records under kNetworkPrefix, decoded. docs/fleet/fleet_records.md has their JSON form.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "src/command/records/store.h"
#include "src/fleet/discovery/directory.h"
#include "src/fleet/network/layout.h"
#include "src/fleet/store/tls_records.h"

namespace stele::fleet::network {

inline constexpr char kSettingsKey[] = "/stele/fleet/network/settings";
inline constexpr char kSubnetsPrefix[] = "/stele/fleet/network/subnets/";

inline std::string ClaimKey(Ipv4 subnet) { return kSubnetsPrefix + subnet.Text(); }

// What all hosts have in common.
struct Settings {
  Subnet range;
  Mode mode = Mode::kVxlan;

  bool operator==(const Settings&) const = default;
};

// The probe among a host's containers.
struct ProbeName {
  Ipv4 address;
  std::string id;

  bool operator==(const ProbeName&) const = default;
};

// A host's hold on a subnet, and what the others need to reach it.
struct Claim {
  std::string host;  // empty: the record is malformed
  Ipv4 address;
  int64_t mtu = 0;  // of its containers
  std::string public_key = {};
  std::optional<ProbeName> probe = {};

  bool operator==(const Claim&) const = default;
};

struct StoredClaim {
  Claim claim;
  int64_t mod_revision = 0;
};

struct View {
  bool is_loaded = false;
  bool is_live = false;  // from the store, and not from the agent's directory
  bool has_settings_record = false;
  std::optional<Settings> settings = {};
  std::map<Ipv4, StoredClaim> claims = {};  // by the subnet's first address
  std::map<std::string, NetworkJob> jobs = {};
  std::map<std::string, Endpoint> endpoints = {};
  TlsRecords tls = {};
  int64_t test_request = 0;  // the revision of kNetworkTestKey

  // Returns a message for each malformed record.
  Strings Apply(const Changes& changes);
};

absl::StatusOr<Subnet> ParseRange(const std::string& text);
// Whether a host can have the subnet that starts at `first`.
bool IsHostSubnet(const Subnet& range, Ipv4 first);

std::string Encode(const Settings& settings);
std::string Encode(const Claim& claim);

// Those whose address is in their own host's subnet, one for each address.
std::map<Ipv4, const Endpoint*> ValidEndpoints(const View& view);

// Null without settings.
std::shared_ptr<const Directory> DirectoryOf(const View& view);

}  // namespace stele::fleet::network
