#include "src/server/start/first_start.h"

#include <string>
#include <vector>

#include "src/base/status_macros.h"
#include "src/server/recovery/join_plan.h"
#include "src/server/start/obstacle.h"
#include "src/server/start/start_context.h"
#include "src/server/start/used_directory.h"
#include "src/storage/member/boot_record.h"

namespace stele::server {

absl::Status CheckIsNotLeftFromFirstStart(storage::FileSystem* fs, const Options& options) {
  const std::vector<std::string> default_urls = {"http://localhost:2380"};
  const bool names_others = options.initial_members.size() > 1 || !options.discovery_srv.empty();
  // Pods and hosts with managed TLS have their own rules for a used directory.
  if (!names_others || options.initial_advertise_peer_urls == default_urls ||
      options.force_new_cluster || options.replicas > 0 || options.init || !options.join.empty()) {
    return absl::OkStatus();
  }
  const auto boot = ReadBootRecord(fs, options.data_dir + "/member").value_or(std::nullopt);
  if (!boot || boot->members_size() != 1 || PeerUrlsOf(boot->members(0)) != default_urls) {
    return absl::OkStatus();
  }
  UsedDirectory directory(options.data_dir);
  STELE_TRY(directory.Lock());
  const absl::StatusOr<bool> has_data = directory.HasData();
  if (!has_data.ok() || LacksMemberData(options.data_dir)) return has_data.status();
  const StartPlan plan =
      PlanResume({.discovery = DiscoveryOf(options),
                  .fit = *has_data ? DataFit::kOwn : DataFit::kLeftFromFirstStart,
                  .quorum = Quorum::kNone,
                  .recorded = PeerAnswer::kEmpty,
                  .others = PeerAnswer::kSilent});
  if (plan.step == StartStep::kResume) return absl::OkStatus();
  const char* const flag = options.discovery_srv.empty() ? "--initial-cluster" : "--discovery-srv";
  return absl::FailedPreconditionError(Explain(plan.obstacle, flag, options));
}

}  // namespace stele::server
