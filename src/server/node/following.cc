#include "src/server/node/following.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "src/base/url.h"
#include "src/server/monitoring/metrics_text.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {
namespace {

// A Unix socket is guarded by the permissions of its file.
bool ServesWithoutCertificate(const Options& options) {
  const auto is_open = [&options](const std::string& text) {
    const Url url = *ParseUrl(text);
    return url.socket_path.empty() && (!url.tls || options.trusted_ca_file.empty());
  };
  return std::ranges::any_of(options.listen_client_urls, is_open) ||
         std::ranges::any_of(options.listen_client_http_urls, is_open);
}

Follower::Dependencies FollowerDependencies(const Common& common, ClusterMember* member,
                                            Source* source) {
  return {
      .replica = member->blocking_replica(),
      .leases = &member->replica().lease_keeper(),
      .source = source,
      .is_leader = [member] { return member->replica().facts().is_leader.load(); },
      .free_bytes =
          [space = member->storage().disk_space()] {
            return space->level() == DiskSpace::Level::kEnough ? space->available() : 0;
          },
      .after =
          [member](absl::Duration delay, std::function<void()> task) {
            member->threads().peer_loop().RunAfter(delay, std::move(task));
          },
      .request_timeout = RequestTimeout(common.options),
      .check_interval = common.options.follow_check_interval,
      .quota_bytes = QuotaBytes(common.options),
      .hand_over =
          [member](std::set<raft::NodeId> among) {
            member->leadership().HandOver(TransferReason::kSourceLost,
                                          "follow: only other members reach the source",
                                          std::move(among));
          },
      .has_root_password = !common.options.initial_root_password_file.empty(),
      .set_source_lost = [member](bool is_lost) { member->service().SetSourceLost(is_lost); },
      .set_in_doubt = [member](bool is) { member->replica().lease_keeper().set_renewals_held(is); },
      .confirmed_ms = member->replica().source_seen_ms(),
      .is_read_only = common.options.follow_read_only,
      .is_open = ServesWithoutCertificate(common.options) && !common.options.follow_admit_anyone,
      .expects_auth = common.options.manages_certificates && !common.options.follow_read_only};
}

}  // namespace

std::unique_ptr<Follower> AttachFollower(const Common& common, ClusterMember* member,
                                         Source* source) {
  auto owned = std::make_unique<Follower>(FollowerDependencies(common, member, source));
  Follower* const follower = owned.get();
  member->Attach({.applied = [follower](const auto& output) { follower->OnApplied(output); },
                  .store_replaced = [follower] { follower->OnPlanChanged(); },
                  .prepare = [follower] { return follower->Prepare(); },
                  .is_final = Follower::IsFinal,
                  .report = [follower](MetricValues* values) { follower->Report(&values->follow); },
                  .drained = [follower] { follower->Stop(); }});
  return owned;
}

}  // namespace stele::server
