#include "src/server/node/cluster_search.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/pki/address.h"
#include "src/server/enrolment/secure_start.h"
#include "src/server/enrolment/used_directory.h"
#include "src/server/node/listeners.h"
#include "src/server/node/security.h"
#include "src/server/peer/grpc_peer_network.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/runtime/system_host.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {
namespace {

constexpr absl::Duration kSearchCallTimeout = absl::Seconds(2);
constexpr absl::Duration kSearchInterval = absl::Milliseconds(200);
constexpr absl::Duration kSearchReportInterval = absl::Seconds(30);
constexpr std::uint64_t kReplicasMax = 64;
constexpr char kHasNoData[] = "this member has no data, and waits for a cluster";

class ClusterSearch {
 public:
  ClusterSearch(Options* options, Host* host, PeerNetwork* network)
      : options_(*options), host_(*host), network_(*network) {
    for (const InitialMember& member : options_.initial_members) {
      if (member.name.empty()) urls_.push_back(member.peer_urls.front());
    }
  }

  absl::Status Run(const std::function<bool()>& give_up) {
    const bool may_found = options_.replicas > 0 &&
                           pki::PodOrdinalOf(options_.initial_advertise_peer_urls.front()) == 0U;
    absl::Duration report_at = host_.Now() + kSearchCallTimeout;
    while (true) {
      std::vector<std::string> causes;
      bool all_lack_data = true;
      for (const std::string& url : urls_) {
        if (give_up()) return absl::CancelledError("asked to stop");
        absl::Status status = JoinAt(url);
        if (status.ok()) return status;
        causes.emplace_back(status.message());
        all_lack_data &= causes.back().ends_with(kHasNoData);
      }
      if (all_lack_data && may_found) return Found();
      if (urls_.empty()) return NothingToJoin();
      if (host_.Now() >= report_at) {
        report_at = host_.Now() + kSearchReportInterval;
        spdlog::warn(
            "this member has no data, and waits for a cluster with a leader to add it: {}. If a "
            "majority has lost its data, start a member that still has it with "
            "--force-new-cluster{}",
            fmt::join(causes, "; "), options_.replicas > 0 ? "-on (forceNewClusterOnPod)" : "");
      }
      host_.Sleep(kSearchInterval);
    }
  }

  bool FindsLeader() { return FetchMembers(urls_, &network_, kSearchCallTimeout).ok(); }

 private:
  // The peer URLs identify the member, so a repeated start adds no second one.
  absl::Status JoinAt(const std::string& url) {
    absl::StatusOr<stelepb::MemberList> list = FetchMembers({url}, &network_, kSearchCallTimeout);
    if (!list.ok()) return list.status();
    const auto is_self = [this](const stelepb::MemberRecord& member) {
      return HasPeerUrls(member, options_.initial_advertise_peer_urls);
    };
    if (std::ranges::none_of(list->members(), is_self)) {
      if (absl::Status added = AddSelfAt(url, list->cluster_id()); !added.ok()) {
        return Prefix(url + ": ", added);
      }
    }
    options_.initial_members.resize(1);
    for (const stelepb::MemberRecord& member : list->members()) {
      if (is_self(member)) continue;
      std::vector<std::string> urls(member.peer_urls().begin(), member.peer_urls().end());
      std::ranges::sort(urls);
      options_.initial_members.push_back({"", std::move(urls)});
    }
    spdlog::info("joining cluster {:x} through {}", list->cluster_id(), url);
    return absl::OkStatus();
  }

  absl::Status AddSelfAt(const std::string& url, std::uint64_t cluster_id) {
    stelepb::MemberChangeQuestion question;
    question.set_cluster_id(cluster_id);
    stelepb::MemberRecord* const self =
        question.mutable_change()->mutable_member_add()->mutable_member();
    self->set_id(host_.RandomId());
    for (const std::string& own : options_.initial_members.front().peer_urls) {
      self->add_peer_urls(own);
    }
    self->set_is_learner(true);
    self->set_voter_when_ready(true);
    return network_
        .CallOnce(url, "/stelepb.Peer/ChangeMembers", question.SerializeAsString(),
                  kSearchCallTimeout)
        .status();
  }

  // The random token keeps the volumes of an earlier cluster with these URLs out of this one.
  absl::Status Found() {
    spdlog::info("none of the {} pods has data: starting a new cluster", options_.replicas);
    options_.initial_members.resize(1);
    options_.initial_cluster_state = "new";
    options_.initial_cluster_token = fmt::format("{:x}", host_.RandomId());
    return absl::OkStatus();
  }

  absl::Status NothingToJoin() const {
    return absl::FailedPreconditionError(fmt::format(
        "data directory {0}: has the cluster's CAs but no data, and no other member is known. "
        "Restore a backup into another directory, and copy {0}/pki into it. To start an empty "
        "cluster instead, move {0} away",
        options_.data_dir));
  }

  Options& options_;
  Host& host_;
  PeerNetwork& network_;
  std::vector<std::string> urls_;
};

}  // namespace

absl::Status ListPods(Options* options) {
  if (options->replicas == 0) return absl::OkStatus();
  const std::vector<std::string>& own = options->initial_advertise_peer_urls;
  const char* problem = nullptr;
  if (options->initial_cluster_given || !options->discovery_srv.empty()) {
    problem = "cannot be given together with --initial-cluster or --discovery-srv";
  } else if (own.size() != 1 || !pki::PodOrdinalOf(own.front())) {
    problem = "needs one --initial-advertise-peer-urls whose host begins with NAME-ORDINAL";
  } else if (options->force_new_cluster && options->replicas > 1) {
    problem = "--force-new-cluster would make each pod a cluster; use --force-new-cluster-on";
  } else if (options->replicas > kReplicasMax) {
    problem = "must be at most 64";
  }
  if (problem != nullptr) {
    return absl::FailedPreconditionError(fmt::format("--replicas: {}", problem));
  }
  std::vector<std::string> urls;
  for (std::uint32_t ordinal = 0; ordinal < options->replicas; ++ordinal) {
    urls.push_back(pki::WithPodOrdinal(own.front(), ordinal));
  }
  ListKnownMembers(urls, options);
  options->force_new_cluster |= options->force_new_cluster_on == options->name;
  options->force_new_cluster_at_every_start = false;
  options->initial_cluster_state = "existing";
  return absl::OkStatus();
}

absl::Status FindCluster(Options* options, const std::function<bool()>& give_up) {
  if (options->initial_cluster_state != "existing") return absl::OkStatus();
  const bool lacks_data = LacksMemberData(options->data_dir);
  if (!lacks_data && !(options->force_new_cluster && options->replicas > 0)) {
    return absl::OkStatus();
  }
  // A volume that cannot be used must not pass for an empty one.
  storage::PosixFileSystem fs;
  const auto locked = DataDir::Open(&fs, options->data_dir);
  if (!locked.ok()) return locked.status();
  SystemHost host;
  const Common common{*options, host};
  Security security(&common);
  if (absl::Status status = security.OpenTls(); !status.ok()) return status;
  GrpcPeerNetwork network(security.dialer());
  ClusterSearch search(options, &host, &network);
  if (options->force_new_cluster && (lacks_data || search.FindsLeader())) {
    spdlog::warn("no new cluster is forced, because {}; remove the flag",
                 lacks_data ? "this member has no data" : "the other pods have a leader");
    options->force_new_cluster = false;
  }
  if (!lacks_data) return absl::OkStatus();
  Method list_members;
  list_members.path = "/stelepb.Peer/ListMembers";
  list_members.on_request = [](const std::shared_ptr<Call>& call, std::string_view /*request*/) {
    call->Finish(absl::UnavailableError(kHasNoData));
  };
  MethodRows methods;
  methods.Add(std::move(list_members));
  Front port(PeerFrontOptions(*options, security.peer_tls()));
  if (absl::Status status = port.Start(&methods, NoHttpRoutes()); !status.ok()) {
    return Prefix("--listen-peer-urls: ", status);
  }
  return search.Run(give_up);
}

}  // namespace stele::server
