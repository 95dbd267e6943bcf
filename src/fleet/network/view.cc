#include "src/fleet/network/view.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/records.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"

namespace stele::fleet::network {
namespace {

struct SettingsRecord {
  std::string range;
  Mode mode = Mode::kVxlan;
};

struct ClaimRecord {
  std::string host;
  std::string address;
  int64_t mtu = 0;
  std::string public_key;
  std::string probe_address;
  std::string probe_id;
};

template <typename Visitor>
void Fields(Visitor& field, SettingsRecord& record) {
  field("range", record.range);
  field("mode", record.mode);
}

template <typename Visitor>
void Fields(Visitor& field, ClaimRecord& record) {
  field("host", record.host);
  field("address", record.address);
  field("mtu", record.mtu);
  field("public_key", record.public_key);
  field("probe_address", record.probe_address);
  field("probe_id", record.probe_id);
}

// 32 bytes in Base64, as strictly as `wg` reads them.
bool IsWireguardKey(const std::string& key) {
  const auto is_digit = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '+' || c == '/';
  };
  return key.size() == 44 && key.back() == '=' &&
         std::all_of(key.begin(), key.end() - 1, is_digit) &&
         std::string_view("AEIMQUYcgkosw048").find(key[42]) != std::string_view::npos;
}

absl::StatusOr<Settings> DecodeSettings(const std::string& text) {
  STELE_TRY_ASSIGN(const SettingsRecord record, DecodeRecord<SettingsRecord>(text));
  STELE_TRY_ASSIGN(const Subnet range, ParseRange(record.range));
  return Settings{range, record.mode};
}

absl::StatusOr<Claim> DecodeClaim(const std::string& text) {
  STELE_TRY_ASSIGN(const ClaimRecord record, DecodeRecord<ClaimRecord>(text));
  STELE_TRY(ValidateHostName(record.host));
  const std::optional<Ipv4> address = Ipv4::Parse(record.address);
  if (!address) return absl::InvalidArgumentError("the address must be an IPv4 address");
  if (record.mtu < kMinMtu || record.mtu > kMaxMtu) {
    return absl::InvalidArgumentError(
        absl::StrCat("the MTU must be from ", kMinMtu, " to ", kMaxMtu));
  }
  if (!record.public_key.empty() && !IsWireguardKey(record.public_key)) {
    return absl::InvalidArgumentError("the public key must be 32 bytes in Base64");
  }
  Claim claim = {record.host, *address, record.mtu, record.public_key};
  if (const auto probe = Ipv4::Parse(record.probe_address)) {
    claim.probe = {*probe, record.probe_id};
  }
  return claim;
}

template <typename Record>
absl::Status Replace(std::map<std::string, Record>& records, const Entry& entry,
                     std::string_view prefix,
                     absl::StatusOr<Record> (*decode)(const std::string&, std::string_view)) {
  const std::string name = entry.key.substr(prefix.size());
  records.erase(name);
  if (!entry.value) return absl::OkStatus();
  STELE_TRY_ASSIGN(records[name], decode(name, *entry.value));
  return absl::OkStatus();
}

absl::Status ApplyEntry(const Entry& entry, View& view) {
  if (entry.key == kNetworkTestKey) view.test_request = entry.mod_revision;
  if (entry.key.starts_with(kTlsPrefix)) return view.tls.Apply(entry);
  if (entry.key.starts_with(kNetworkJobsPrefix)) {
    return Replace(view.jobs, entry, kNetworkJobsPrefix, DecodeNetworkJob);
  }
  if (entry.key.starts_with(kEndpointsPrefix)) {
    return Replace(view.endpoints, entry, kEndpointsPrefix, DecodeEndpoint);
  }
  if (entry.key == kSettingsKey) {
    view.has_settings_record = entry.value.has_value();
    view.settings.reset();
    if (!entry.value) return absl::OkStatus();
    const absl::StatusOr<Settings> settings = DecodeSettings(*entry.value);
    if (settings.ok()) view.settings = *settings;
    return settings.status();
  }
  if (!entry.key.starts_with(kSubnetsPrefix)) return absl::OkStatus();
  const std::optional<Ipv4> subnet = Ipv4::Parse(entry.key.substr(sizeof(kSubnetsPrefix) - 1));
  if (!subnet) return absl::OkStatus();
  view.claims.erase(*subnet);
  if (!entry.value) return absl::OkStatus();
  const absl::StatusOr<Claim> claim = DecodeClaim(*entry.value);
  view.claims[*subnet] = {claim.value_or(Claim()), entry.mod_revision};
  return claim.status();
}

}  // namespace

Strings View::Apply(const Changes& changes) {
  if (changes.is_snapshot) *this = {.is_loaded = true, .is_live = changes.revision != 0};
  Strings problems;
  for (const Entry& entry : changes.entries) {
    const absl::Status applied = ApplyEntry(entry, *this);
    if (applied.ok()) continue;
    problems.push_back(absl::StrCat("record ", Quoted(entry.key),
                                    " is skipped: ", applied.message(), "; correct or delete it"));
  }
  return problems;
}

absl::StatusOr<Subnet> ParseRange(const std::string& text) {
  const std::optional<Subnet> range = Subnet::Parse(text);
  const uint32_t top = range ? range->first.bits >> 24 : 0;
  if (range && range->length >= 8 && range->length < kVirtualLength && top != 0 && top != 127 &&
      top < 224) {
    return *range;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the range ", Quoted(text), " must be an IPv4 network from /8 to /19, such as ",
                   kDefaultRange));
}

bool IsHostSubnet(const Subnet& range, Ipv4 first) {
  return range.Contains(first) && !VirtualAddresses(range).Contains(first) && first.bits % 256 == 0;
}

std::string Encode(const Settings& settings) {
  return JsonText(
      {{"format", 1}, {"range", settings.range.Text()}, {"mode", ModeName(settings.mode)}});
}

std::string Encode(const Claim& claim) {
  return EncodeRecord(ClaimRecord{claim.host, claim.address.Text(), claim.mtu, claim.public_key,
                                  claim.probe ? claim.probe->address.Text() : "",
                                  claim.probe ? claim.probe->id : ""});
}

std::map<Ipv4, const Endpoint*> ValidEndpoints(const View& view) {
  std::map<Ipv4, const Endpoint*> valid;
  if (!view.settings) return valid;
  for (const auto& [id, endpoint] : view.endpoints) {
    const Ipv4 address = Ipv4::Parse(endpoint.address).value_or(Ipv4());
    const uint32_t last = address.bits % 256;
    const auto claim = view.claims.find({address.bits - last});
    if (last >= 2 && last <= 254 && claim != view.claims.end() &&
        claim->second.claim.host == endpoint.host &&
        IsHostSubnet(view.settings->range, claim->first)) {
      valid.emplace(address, &endpoint);
    }
  }
  return valid;
}

std::shared_ptr<const Directory> DirectoryOf(const View& view) {
  if (!view.settings) return nullptr;
  std::vector<Directory::Service> services;
  for (const auto& [name, job] : view.jobs) {
    services.push_back({job, VirtualAddress(view.settings->range, job).Text()});
  }
  std::vector<Endpoint> endpoints;
  for (const auto& [address, endpoint] : ValidEndpoints(view)) endpoints.push_back(*endpoint);
  std::set<Ipv4> subnets;
  for (const auto& [first, claim] : view.claims) {
    if (IsHostSubnet(view.settings->range, first)) subnets.insert(first);
  }
  return std::make_shared<Directory>(view.settings->range, std::move(subnets), std::move(services),
                                     std::move(endpoints));
}

}  // namespace stele::fleet::network
