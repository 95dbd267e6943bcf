#include "src/server/flags/feature_gates.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/ascii.h"
#include "fmt/format.h"
#include "src/base/text/nearest.h"
#include "src/base/url.h"
#include "src/server/flags/go_value.h"
#include "src/server/metrics/etcd_features.h"

namespace stele::server {
namespace {

using Gate = EtcdFeature;

const Gate* FindGate(std::string_view name) {
  const auto* const found = std::find_if(std::begin(kEtcdFeatures), std::end(kEtcdFeatures),
                                         [&](const Gate& gate) { return gate.name == name; });
  return found == std::end(kEtcdFeatures) ? nullptr : found;
}

// The switches for all gates of one stage of maturity.
bool IsStage(std::string_view name) { return name == "AllAlpha" || name == "AllBeta"; }

absl::Status Unknown(std::string_view name) {
  std::vector<std::string> names;
  for (const Gate& gate : kEtcdFeatures) names.emplace_back(gate.name);
  return absl::InvalidArgumentError(
      fmt::format("unrecognized feature gate: {}{}", name, DidYouMean(name, names)));
}

absl::Status ReadGates(std::string_view text, std::set<std::string_view>* enabled,
                       std::vector<std::string>* warnings) {
  for (const std::string& part : SplitList(text)) {
    const std::size_t equals = part.find('=');
    if (equals == std::string::npos) {
      return absl::InvalidArgumentError(fmt::format("'{}' is not of the form Name=true", part));
    }
    const std::string name(absl::StripAsciiWhitespace(part.substr(0, equals)));
    const std::string value(absl::StripAsciiWhitespace(part.substr(equals + 1)));
    const Gate* gate = FindGate(name);
    if (gate == nullptr && !IsStage(name)) return Unknown(name);
    absl::StatusOr<bool> wanted = ParseGoBool(value);
    if (!wanted.ok()) {
      return absl::InvalidArgumentError(
          fmt::format("{}: {}", name, std::string(wanted.status().message())));
    }
    if (gate != nullptr && gate->fact.empty()) {
      enabled->erase(gate->name);
      if (*wanted) enabled->insert(gate->name);
      continue;
    }
    if (gate != nullptr && *wanted == gate->always) continue;
    warnings->push_back(fmt::format("feature gate {} is ignored: {}", part,
                                    gate == nullptr ? "there are no stages" : gate->fact));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status CheckFeatureGates(std::string_view text, std::vector<std::string>* warnings) {
  std::set<std::string_view> enabled;
  return ReadGates(text, &enabled, warnings);
}

std::set<std::string_view> EnabledFeatureGates(const Options& options) {
  std::set<std::string_view> enabled;
  std::vector<std::string> warnings;
  ReadGates(options.feature_gates, &enabled, &warnings).IgnoreError();  // checked at the start
  if (options.lease_checkpoint || options.lease_checkpoint_persist ||
      enabled.contains(kLeaseCheckpointGate) || enabled.contains(kLeaseCheckpointPersistGate)) {
    enabled.insert({kLeaseCheckpointGate, kLeaseCheckpointPersistGate});
  }
  return enabled;
}

}  // namespace stele::server
