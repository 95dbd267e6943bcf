#include "src/features/spares/feature.h"

#include <optional>

#include "src/features/spares/replacer.h"

namespace stele::server {
namespace {

class SparesFeature final : public Feature {
 public:
  absl::Status Attach(Member* member) override {
    replacer_ = std::make_unique<Replacer>(member);
    return absl::OkStatus();
  }
  void OnSettingsChanged() override { replacer_->OnSettingsChanged(); }
  void EverySecond() override { replacer_->Tick(); }

  void Report(stelepb::ReportResponse* report) const override {
    if (const auto spares = replacer_->report()) *report->mutable_spares() = *spares;
  }
  void AddMetrics(const stelepb::ReportResponse& report, bool /*hides_names*/,
                  Families* families) const override {
    const stelepb::SpareReport& spares = report.spares();
    families->Gauge("stele_spare_missing",
                    "1 on the leader while replacement is on and there is no healthy spare.",
                    spares.replace_after_ms() > 0 && spares.healthy_spares().empty() ? 1 : 0);
    families->Counter("stele_member_replacements_total",
                      "Silent voters that this member, as the leader, replaced with a spare.",
                      replacer_->replacements());
  }

 private:
  std::unique_ptr<Replacer> replacer_;
};

}  // namespace

std::unique_ptr<Feature> MakeSparesFeature() { return std::make_unique<SparesFeature>(); }

}  // namespace stele::server
