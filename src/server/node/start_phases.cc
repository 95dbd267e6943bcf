#include "src/server/node/start_phases.h"

#include <functional>
#include <string>
#include <utility>

#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/server/flags/srv_discovery.h"
#include "src/server/front/http_routes.h"
#include "src/server/node/listeners.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/start/first_start.h"
#include "src/storage/member/listed_urls.h"

namespace stele::server {
namespace {

constexpr absl::Duration kDiscoveryTimeout = absl::Minutes(1);
constexpr absl::Duration kOwnNameTimeout = absl::Seconds(30);  // as in etcd

absl::Status ServePeerPortDuring(const Common& common, const MethodTable* methods,
                                 Starting::Work work) {
  Security security(&common);
  STELE_TRY(security.OpenTls());
  Front port(PeerFrontOptions(common.options, security.peer_tls()));
  if (absl::Status status = port.Start(methods, NoHttpRoutes()); !status.ok()) {
    return Prefix("--listen-peer-urls: ", status);
  }
  absl::Status status = work(*security.dialer());
  port.GracefulStop(absl::Seconds(2));  // the last response may still be on its way
  return status;
}

class StartPhases {
 public:
  StartPhases(Options flags, const StartingProcess& process)
      : process_(process), options_(std::move(flags)) {}

  absl::Status Run() {
    STELE_TRY(Import());
    STELE_TRY(Enrol());
    STELE_TRY(Open());
    STELE_TRY(Check());
    STELE_TRY(Admit());
    return Announce();
  }

 private:
  // Converts the data directory if it is etcd's.
  absl::Status Import() {
    Options& options = options_;
    for (const auto& feature : *process_.features) {
      STELE_TRY(feature->PrepareData(&options, starting_));
    }
    // Opening the directory puts the data in place, where the next phase looks for it.
    if (!DataDir::IsSwitching(process_.files, options.data_dir)) return absl::OkStatus();
    return DataDir::Open(process_.files, options.data_dir).status();
  }

  // Settles the member's addresses, peers and certificates. The options are final afterwards.
  absl::Status Enrol() {
    Options& options = options_;
    STELE_TRY(CheckIsNotLeftFromFirstStart(process_.files, options));
    STELE_TRY(DiscoverMembers(&options, kDiscoveryTimeout, give_up_));
    STELE_TRY(AwaitOwnName(options));
    options.initial_advertise_peer_urls =
        AsListed(options.initial_members, options.name, options.initial_advertise_peer_urls);
    for (const auto& feature : *process_.features) {
      STELE_TRY(feature->Configure(&options, starting_));
    }
    return absl::OkStatus();
  }

  // Recovers the WAL and the store. A member without data bootstraps or joins a cluster.
  absl::Status Open() {
    const Options& options = options_;
    const bool searches = (options.replicas > 0 || options.manages_certificates) &&
                          !DataDir::HoldsOwnData(process_.files, options.data_dir);
    if (!searches) activity_ = "opening the data directory";
    STELE_TRY_ASSIGN(member_, process_.make_member(std::move(options_), give_up_));
    return member_->Recover(give_up_);
  }

  // Refuses data that is another member's or a copy, before any peer can connect.
  absl::Status Check() const { return member_->CheckData(); }

  // Asks the peers whether this data is the member's latest, and then runs Raft.
  absl::Status Admit() const {
    STELE_TRY(process_.serve_peers());
    return member_->Join(give_up_);
  }

  // Publishes the member's name and client URLs through Raft, and opens the client ports.
  absl::Status Announce() const {
    const absl::Status status = member_->AwaitReady([this] {
      const bool has_leader = member_->replica().has_leader();
      return process_.is_stop_asked(
          has_leader ? "catching up with the leader" : "waiting for a leader", has_leader);
    });
    return status.ok() ? process_.serve_clients() : status;
  }

  // The DNS name of a new member may appear some time after it has started, as a pod's does.
  absl::Status AwaitOwnName(const Options& options) const {
    if (DataDir::IsBootstrapped(options.data_dir)) return absl::OkStatus();
    Host& host = *process_.host;
    const absl::Duration until = host.Now() + kOwnNameTimeout;
    for (bool has_warned = false; host.Now() < until; has_warned = true) {
      const std::string url =
          UnresolvedUrl(options.initial_members, options.name, options.initial_advertise_peer_urls);
      if (url.empty()) break;
      if (!has_warned) spdlog::warn("waiting for the host name in {} to resolve", url);
      if (give_up_()) return absl::CancelledError("asked to stop");
      host.Sleep(absl::Milliseconds(500));
    }
    return absl::OkStatus();
  }

  const StartingProcess& process_;
  const Starting starting_{process_.host,  process_.files,      process_.is_stop_asked,
                           CheckAddresses, ServePeerPortDuring, NoHttpRoutes()};
  Options options_;  // Open passes them to the process
  ClusterMember* member_ = nullptr;
  std::string_view activity_ = "looking for the cluster";
  // NOLINTNEXTLINE(bugprone-capturing-this-in-member-variable): the object is never copied
  const std::function<bool()> give_up_ = [this] {
    return process_.is_stop_asked(activity_, /*advances=*/false);
  };
};

}  // namespace

absl::Status StartMember(Options flags, const StartingProcess& process) {
  return StartPhases(std::move(flags), process).Run();
}

}  // namespace stele::server
