#include "src/fleet/network/claim.h"

#include "absl/strings/str_cat.h"

namespace stele::fleet::network {
namespace {

// What the host would lose by giving the subnet to the fleet; empty if nothing.
std::string HiddenBy(const Subnet& subnet, const Applicant& applicant) {
  for (const Subnet& route : applicant.policy_routes) {
    if (Competes(route, subnet)) return "the host's route to " + route.Text();
  }
  return VitalIn(applicant.vital, subnet);
}

// For a new fleet.
Subnet UnusedRange(const Applicant& applicant) {
  for (const char* text : {kDefaultRange, "10.208.0.0/13", "198.18.0.0/15"}) {
    if (HiddenBy(*Subnet::Parse(text), applicant).empty()) return *Subnet::Parse(text);
  }
  return *Subnet::Parse(kDefaultRange);
}

std::string OtherRangeHint(const View& view) {
  return view.settings ? absl::StrCat("choose another range in ", kSettingsKey)
                       : "choose another range with --network-range";
}

std::optional<ClaimStep> Withdrawal(const Subnet& subnet, const Applicant& applicant,
                                    const std::string& remedy) {
  const std::string hidden = HiddenBy(subnet, applicant);
  if (hidden.empty()) return std::nullopt;
  return ClaimStep{.problem = absl::StrCat("the fleet's addresses ", subnet.Text(), " would hide ",
                                           hidden, "; ", remedy),
                   .must_withdraw = true};
}

Settings WantedSettings(const View& view, const Applicant& applicant) {
  const Settings usual =
      view.settings.value_or(applicant.former_settings.value_or(Settings{UnusedRange(applicant)}));
  return {applicant.range.value_or(usual.range), applicant.mode.value_or(usual.mode)};
}

std::string ProblemWith(const View& view, const Applicant& applicant, const Settings& wanted) {
  if (view.has_settings_record && !view.settings) {
    return absl::StrCat(kSettingsKey, " is malformed; correct it");
  }
  if (view.settings && *view.settings != wanted) {
    return absl::StrCat("the fleet's network is ", view.settings->range.Text(), " with ",
                        ModeName(view.settings->mode), "; correct --network and --network-range, ",
                        "or change the fleet with: stele put ", kSettingsKey, " '", Encode(wanted),
                        "'");
  }
  for (const Subnet& route : applicant.routes) {
    if (!Competes(route, wanted.range)) continue;
    return absl::StrCat("the fleet's range ", wanted.range.Text(), " overlaps the host's route to ",
                        route.Text(), "; ", OtherRangeHint(view));
  }
  return "";
}

// Starts at a place that follows from the name, so that hosts which join together rarely collide.
std::optional<Ipv4> FreeSubnet(const View& view, const Applicant& applicant) {
  const Subnet& range = view.settings->range;
  const auto is_free = [&](Ipv4 first) {
    return IsHostSubnet(range, first) && !view.claims.contains(first) &&
           HiddenBy({first, kHostLength}, applicant).empty();
  };
  if (applicant.former_subnet && is_free(applicant.former_subnet->first)) {
    return applicant.former_subnet->first;
  }
  uint32_t start = 0;
  for (const char c : applicant.claim.host) start = start * 31 + static_cast<unsigned char>(c);
  const uint32_t count = uint32_t{1} << (kHostLength - range.length);
  for (uint32_t i = 0; i < count; ++i) {
    const Ipv4 first = range.At((start + i) % count * 256);
    if (is_free(first)) return first;
  }
  return std::nullopt;
}

void WriteIfUnchanged(const std::string& key, int64_t mod_revision,
                      std::optional<std::string> value, Transaction& transaction) {
  transaction.guards.push_back({key, Guard::Field::kModRevision, mod_revision});
  transaction.writes.push_back({key, std::move(value)});
}

}  // namespace

ClaimStep DecideClaim(const View& view, const Applicant& applicant) {
  const Settings wanted = WantedSettings(view, applicant);
  if (auto refusal = Withdrawal(VirtualAddresses(wanted.range), applicant, OtherRangeHint(view))) {
    return *refusal;
  }
  ClaimStep step = {.problem = ProblemWith(view, applicant, wanted)};
  if (!step.problem.empty()) return step;
  if (!view.settings) {
    WriteIfUnchanged(kSettingsKey, 0, Encode(wanted), step.transaction);
    return step;
  }
  // There are several after a change of the range, or after a write that took effect late.
  std::vector<Ipv4> own;
  std::optional<Ipv4> chosen;
  for (const auto& [first, stored] : view.claims) {
    if (stored.claim.host != applicant.claim.host) continue;
    if (stored.claim.address != applicant.claim.address && !applicant.is_registered) return step;
    own.push_back(first);
    const bool is_former = applicant.former_subnet && applicant.former_subnet->first == first;
    if (IsHostSubnet(wanted.range, first) && (!chosen || is_former)) chosen = first;
  }
  if (chosen) {
    step.subnet = {*chosen, kHostLength};
    const StoredClaim& stored = view.claims.at(*chosen);
    const std::string remedy = "give the host other ones with: stele del " + ClaimKey(*chosen);
    if (auto refusal = Withdrawal(*step.subnet, applicant, remedy)) return *refusal;
    Claim claim = applicant.claim;
    // A host and its clone must not take turns at announcing their probes.
    if (!applicant.is_registered) claim.probe = stored.claim.probe;
    if (stored.claim != claim) {
      WriteIfUnchanged(ClaimKey(*chosen), stored.mod_revision, Encode(claim), step.transaction);
    }
  } else if (const std::optional<Ipv4> free = FreeSubnet(view, applicant)) {
    WriteIfUnchanged(ClaimKey(*free), 0, Encode(applicant.claim), step.transaction);
  } else {
    step.problem = absl::StrCat("all subnets of ", wanted.range.Text(),
                                " are taken; delete those of former hosts from ", kSubnetsPrefix);
  }
  for (const Ipv4 first : own) {
    if (first == chosen) continue;
    WriteIfUnchanged(ClaimKey(first), view.claims.at(first).mod_revision, std::nullopt,
                     step.transaction);
  }
  return step;
}

}  // namespace stele::fleet::network
