#include "src/server/flags/pod_names.h"

#include "absl/strings/str_cat.h"
#include "src/base/pki/address.h"

namespace stele::server {

std::optional<std::uint32_t> OwnOrdinal(const Options& options) {
  if (options.replicas == 0) return std::nullopt;
  return pki::PodOrdinalOf(options.initial_advertise_peer_urls.front());
}

std::string CurrentUrl(const Options& options, const std::string& url) {
  const auto ordinal = options.replicas > 0 ? pki::PodOrdinalOf(url) : std::nullopt;
  return ordinal ? pki::WithPodOrdinal(options.initial_advertise_peer_urls.front(), *ordinal) : url;
}

std::vector<std::string> CurrentUrls(const Options& options, const stelepb::MemberRecord& member) {
  std::vector<std::string> urls;
  for (const std::string& url : member.peer_urls()) {
    const std::string current = CurrentUrl(options, url);
    if (urls.empty() || urls.back() != current) urls.push_back(current);
  }
  return urls;
}

absl::Status ListPods(Options* options) {
  constexpr std::uint64_t kReplicasMax = 64;
  if (options->replicas == 0) return absl::OkStatus();
  const std::vector<std::string>& own = options->initial_advertise_peer_urls;
  const char* problem = nullptr;
  if (options->initial_cluster_given || !options->discovery_srv.empty()) {
    problem = "cannot be given together with --initial-cluster or --discovery-srv";
  } else if (own.size() != 1 || !OwnOrdinal(*options)) {
    problem = "needs one --initial-advertise-peer-urls whose host begins with NAME-ORDINAL";
  } else if (options->force_new_cluster && options->replicas > 1) {
    problem = "--force-new-cluster would make each pod a cluster; use --force-new-cluster-on";
  } else if (options->replicas > kReplicasMax) {
    problem = "must be at most 64";
  }
  if (problem != nullptr) {
    return absl::FailedPreconditionError(absl::StrCat("--replicas: ", problem));
  }
  for (std::uint32_t ordinal = 0; ordinal < options->replicas; ++ordinal) {
    if (ordinal == OwnOrdinal(*options)) continue;
    options->initial_members.push_back({"", {pki::WithPodOrdinal(own.front(), ordinal)}});
  }
  options->force_new_cluster |= options->force_new_cluster_on == options->name;
  options->force_new_cluster_at_every_start = false;
  return absl::OkStatus();
}

}  // namespace stele::server
