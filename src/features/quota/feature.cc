#include "src/features/quota/feature.h"

#include <algorithm>
#include <utility>

#include "src/features/quota/quota_gate.h"
#include "src/features/quota/quota_metrics.h"

namespace stele::server {
namespace {

class QuotaFeature final : public Feature {
 public:
  absl::Status Attach(Member* member) override {
    replica_ = &member->replica();
    gate_ = std::make_shared<QuotaGate>(
        QuotaGate::Dependencies{[member] { return member->common().clock.Now(); },
                                [member](absl::Duration delay, std::function<void()> task) {
                                  member->peer_loop().RunAfter(delay, std::move(task));
                                },
                                &replica_->watch_hub().counters().write_delay_ms});
    OnSettingsChanged();
    return absl::OkStatus();
  }
  void Connect(ClientPorts* ports) override { ports->quotas = gate_; }

  void OnApplied(const storage::ApplyOutput& output) override {
    // Only the member that took a request counts it, as with refusals.
    for (const auto& [request, excess] : output.quota_warnings) {
      if (replica_->proposals().IsAwaited(request)) gate_->NoteWarning(excess);
    }
  }
  void OnSettingsChanged() override { gate_->OnSettings(*replica_->View()); }

  void Report(stelepb::ReportResponse* report) const override {
    report->set_has_refusing_quota(
        std::ranges::any_of(gate_->Use(*replica_->View()), &stelepb::QuotaUse::is_refusing));
  }
  void AddMetrics(const stelepb::ReportResponse& /*report*/, bool hides_names,
                  Families* families) const override {
    if (!hides_names) AddQuotaMetrics(gate_->Use(*replica_->View()), families);
  }

 private:
  Replica* replica_ = nullptr;
  std::shared_ptr<QuotaGate> gate_;
};

}  // namespace

std::unique_ptr<Feature> MakeQuotaFeature() { return std::make_unique<QuotaFeature>(); }

}  // namespace stele::server
