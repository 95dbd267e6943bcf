#include "src/features/follow/feature.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "src/base/status_macros.h"
#include "src/base/url.h"
#include "src/features/follow/flags.h"
#include "src/features/follow/follow_method.h"
#include "src/features/follow/follow_metrics.h"
#include "src/features/follow/follower.h"
#include "src/features/follow/grpc_source.h"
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

Follower::Dependencies FollowerDependencies(Member* member, Source* source) {
  const Common& common = member->common();
  const FollowOptions follow = FollowOptions::Of(common.options);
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
            member->peer_loop().RunAfter(delay, std::move(task));
          },
      .request_timeout = RequestTimeout(common.options),
      .check_interval = follow.check_interval,
      .quota_bytes = QuotaBytes(common.options),
      .hand_over =
          [member](std::set<raft::NodeId> among) {
            member->HandOver(TransferReason::kSourceLost,
                             "follow: only other members reach the source", std::move(among));
          },
      .has_root_password = !common.options.initial_root_password_file.empty(),
      .set_source_lost = [member](bool is_lost) { member->SetSourceLost(is_lost); },
      .set_in_doubt = [member](bool is) { member->replica().lease_keeper().set_renewals_held(is); },
      .confirmed_ms = &member->shared().source_seen_ms,
      .is_read_only = follow.is_read_only,
      .is_open = ServesWithoutCertificate(common.options) && !follow.admits_anyone,
      .expects_auth = common.options.manages_certificates && !follow.is_read_only};
}

class FollowFeature final : public Feature {
 public:
  explicit FollowFeature(OpenSource open_source) : open_source_(std::move(open_source)) {}

  FlagGroup Flags() const override { return FollowFlags(); }

  absl::Status Attach(Member* member) override {
    member_ = member;
    member->shared().only_observes = FollowOptions::Of(member->common().options).is_read_only;
    STELE_TRY_ASSIGN(source_, open_source_(member));
    follower_ = std::make_unique<Follower>(FollowerDependencies(member, source_.get()));
    return absl::OkStatus();
  }

  void Connect(ClientPorts* ports) override {
    Forwarder* const forwarder = &follower_->forwarder();
    ports->proposer = forwarder;
    ports->key_reader = forwarder;
    ports->lease_clock = forwarder;
    ports->confirm_login = std::bind_front(&Forwarder::ConfirmLogin, forwarder);
    ports->locked_out = forwarder->locked_out();
    Replica& replica = member_->replica();
    ports->follow = std::bind_front(AnswerFollowRequest, &replica.reads(), &replica.proposals());
  }

  absl::Status Prepare() override { return follower_->Prepare(); }
  bool IsFinal(const absl::Status& error) const override { return Follower::IsFinal(error); }
  void OnApplied(const storage::ApplyOutput& output) override { follower_->OnApplied(output); }
  void OnStoreReplaced() override { follower_->OnPlanChanged(); }

  void Report(stelepb::ReportResponse* report) const override {
    follower_->Report(report->mutable_follow());
    if (!report->follow().has_plan()) report->clear_follow();
  }
  void AddMetrics(const stelepb::ReportResponse& report, bool /*hides_names*/,
                  Families* families) const override {
    AddFollowMetrics(report.follow(), families);
  }

  void OnDrained() override { follower_->Stop(); }

 private:
  const OpenSource open_source_;
  Member* member_ = nullptr;
  std::unique_ptr<Source> source_;
  std::unique_ptr<Follower> follower_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Source>> OpenSourceOfFlags(Member* member) {
  const Replica* const replica = &member->replica();
  return OpenGrpcSource({FollowOptions::Of(member->common().options), member->disk().files(),
                         member->storage().data_dir().store(),
                         [replica] { return replica->View()->follow().plan().source_cluster_id(); },
                         replica->cluster_id(), member->common().memory_budget.read_bytes});
}

std::unique_ptr<Feature> MakeFollowFeature(OpenSource open_source) {
  return std::make_unique<FollowFeature>(std::move(open_source));
}

}  // namespace stele::server
