#include "src/features/backup/feature.h"

#include <algorithm>
#include <utility>

#include "src/features/backup/archive/sealed_authorities.h"
#include "src/features/backup/archive_reader.h"
#include "src/features/backup/archiver.h"
#include "src/features/backup/backup_metrics.h"

namespace stele::server {
namespace {

BackupMember BackupMemberOf(Member* member, OpenLocation open_location) {
  const Common& common = member->common();
  return {.host = &common.host,
          .raft = &member->replica().raft_loop(),
          .apply = &member->replica().apply_loop(),
          .proposer = &member->replica().proposals(),
          .reader = &member->replica().reads(),
          .disk = &member->disk(),
          .data_dir = common.options.data_dir,
          .store_dir = member->storage().data_dir().store(),
          .is_disk_short =
              [space = member->storage().disk_space()] {
                return space->level() != DiskSpace::Level::kEnough ||
                       space->shortage() == DiskSpace::Shortage::kInodes;
              },
          .hold_bytes = std::min<std::uint64_t>(common.memory_budget.cache_bytes(),
                                                4 * common.memory_budget.queue_bytes),
          .open_location = std::move(open_location),
          .facts = &member->replica(),
          .forced_index = member->origin().forced_index,
          .authorities =
              [shared = &member->shared()](const storage::ReadView& view) {
                return shared->enrolment ? archive::PackAuthorities(shared->enrolment(), view) : "";
              },
          .source_seen_ms = &member->shared().source_seen_ms};
}

class BackupFeature final : public Feature {
 public:
  explicit BackupFeature(OpenLocation open_location) : open_location_(std::move(open_location)) {}

  absl::Status Attach(Member* member) override {
    member_ = BackupMemberOf(member, open_location_);
    archiver_ = std::make_unique<Archiver>(&member_);
    reader_ = std::make_unique<ArchiveReader>(&member_);
    archiver_->OnSettings();
    return absl::OkStatus();
  }
  void Connect(ClientPorts* ports) override { ports->archive = reader_.get(); }
  void OnSettingsChanged() override { archiver_->OnSettings(); }

  void Report(stelepb::ReportResponse* report) const override {
    archiver_->Report(report->mutable_backup());
    if (report->backup().interval_ms() == 0) report->clear_backup();
  }
  void AddMetrics(const stelepb::ReportResponse& report, bool /*hides_names*/,
                  Families* families) const override {
    AddBackupMetrics(report.backup(), families);
  }

  void Stop() override {
    reader_->Stop();
    archiver_->Stop();
  }

 private:
  const OpenLocation open_location_;
  BackupMember member_;
  std::unique_ptr<Archiver> archiver_;
  std::unique_ptr<ArchiveReader> reader_;
};

}  // namespace

std::unique_ptr<Feature> MakeBackupFeature(OpenLocation open_location) {
  return std::make_unique<BackupFeature>(std::move(open_location));
}

}  // namespace stele::server
