#include "src/server/node/backup.h"

#include <algorithm>
#include <utility>

#include "src/server/enrolment/member_pki.h"
#include "src/server/monitoring/metrics_text.h"
#include "src/storage/archive/sealed_authorities.h"

namespace stele::server {

Backup::Backup(const Common* common, Disk* disk, ClusterMember* member, const MemberPki* pki,
               OpenLocation open_location)
    : member_{.host = &common->host,
              .raft = &member->replica().raft_loop(),
              .apply = &member->replica().apply_loop(),
              .proposer = &member->replica().proposals(),
              .reader = &member->replica().reads(),
              .disk = disk,
              .data_dir = common->options.data_dir,
              .store_dir = member->storage().data_dir().store(),
              .is_disk_short =
                  [space = member->storage().disk_space()] {
                    return space->level() != DiskSpace::Level::kEnough ||
                           space->shortage() == DiskSpace::Shortage::kInodes;
                  },
              .hold_bytes = std::min<std::uint64_t>(common->memory_budget.cache_bytes(),
                                                    4 * common->memory_budget.queue_bytes),
              .open_location = std::move(open_location),
              .facts = &member->replica(),
              .forced_index = member->boot().origin().forced_index,
              .authorities =
                  [pki](const storage::ReadView& view) {
                    return pki == nullptr ? "" : archive::PackAuthorities(pki->state(), view);
                  },
              .source_seen_ms = member->replica().source_seen_ms()} {
  archiver_.OnSettings();
  Feature feature;
  feature.settings_changed = [this] { archiver_.OnSettings(); };
  feature.report = [this](MetricValues* values) {
    values->backup = std::make_shared<stelepb::BackupReport>();
    archiver_.Report(values->backup.get());
  };
  feature.stop = [this] {
    reader_.Stop();
    archiver_.Stop();
  };
  member->Attach(std::move(feature));
}

}  // namespace stele::server
