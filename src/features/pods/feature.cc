#include "src/features/pods/feature.h"

#include <string>

#include "src/features/pods/declared_state.h"
#include "src/features/pods/pod_watch.h"
#include "src/features/pods/scale_down.h"

namespace stele::server {
namespace {

class PodsFeature final : public Feature {
 public:
  FlagGroup Flags() const override {
    return FlagGroup{
        "Pods (in the environment only as STELE_*)",
        {
            Works("replicas", FlagKind::kUint32, "0", &Options::replicas,
                  "The size of the StatefulSet that this member is a pod of. Without data it joins "
                  "the other pods, whose peer URLs differ from its own only in the ordinal."),
            Works("force-new-cluster-on", FlagKind::kText, "", &Options::force_new_cluster_on,
                  "With --replicas: --force-new-cluster for the pod with this --name, unless the "
                  "other pods have a leader."),
            Works("declared-dir", FlagKind::kText, "", InValues(),
                  "Where the Helm chart mounts its ConfigMap. The member follows the chart's size "
                  "and changes of --initial-root-password-file, and reports what else differs."),
        },
    }
        .OnlySteleVariables();
  }

  absl::Status Attach(Member* member) override {
    member_ = member;
    declared_ = std::make_unique<DeclaredState>(member);
    return absl::OkStatus();
  }

  void OnRaftRuns() override {
    const Options& options = member_->common().options;
    if (DiscoveryOf(options) != Discovery::kPods) return;
    watch_ = std::make_unique<PodWatch>(
        PodWatch::Dependencies{&options, member_->blocking_replica(), &member_->peers(),
                               &member_->guard(), &member_->lifecycle()});
  }

  absl::Status Serve() override {
    declared_->Watch();
    return absl::OkStatus();
  }

  void Report(stelepb::ReportResponse* report) const override {
    for (const std::string& difference : declared_->differences()) report->add_drift(difference);
  }

  void OnStopAsked() override {
    if (!declared_->is_watching()) return;
    LeaveIfScaledDown(member_->common().options, member_->blocking_replica(), &member_->network(),
                      &member_->lifecycle());
  }
  void Stop() override { declared_->Stop(); }
  void OnDrained() override { watch_.reset(); }

  bool MayReturn(const Common& common, const std::function<bool()>& give_up) override {
    return WaitWhileScaledDown(common.options, common.host, give_up);
  }

 private:
  Member* member_ = nullptr;
  std::unique_ptr<DeclaredState> declared_;
  std::unique_ptr<PodWatch> watch_;  // null unless this member is a pod
};

}  // namespace

std::unique_ptr<Feature> MakePodsFeature() { return std::make_unique<PodsFeature>(); }

}  // namespace stele::server
