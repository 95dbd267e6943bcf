#include "src/server/enrolment/first_start.h"

#include <string>
#include <vector>

#include "fmt/format.h"
#include "src/server/enrolment/used_directory.h"
#include "src/server/recovery/join_plan.h"

namespace stele::server {

absl::Status CheckIsNotLeftFromFirstStart(const Options& options) {
  const std::vector<std::string> default_urls = {"http://localhost:2380"};
  const bool names_others = options.initial_members.size() > 1 || !options.discovery_srv.empty();
  // Pods and hosts with managed TLS have their own rules for a used directory.
  if (!names_others || options.initial_advertise_peer_urls == default_urls ||
      options.force_new_cluster || options.replicas > 0 || options.init || !options.join.empty()) {
    return absl::OkStatus();
  }
  const stelepb::BootRecord boot = BootRecordIn(options.data_dir);
  if (boot.members_size() != 1 || PeerUrlsOf(boot.members(0)) != default_urls) {
    return absl::OkStatus();
  }
  UsedDirectory directory(options.data_dir);
  if (absl::Status locked = directory.Lock(); !locked.ok()) return locked;
  const absl::StatusOr<bool> has_data = directory.HasData();
  if (has_data.value_or(true) || LacksMemberData(options.data_dir)) return has_data.status();
  return absl::FailedPreconditionError(fmt::format(
      "data directory {0}: has a single-member cluster that never had a key, as after the first "
      "start of the package, but the flags name other members. To form or join their cluster, move "
      "{0} away and start again. To stay alone, remove {1}",
      options.data_dir, options.discovery_srv.empty() ? "--initial-cluster" : "--discovery-srv"));
}

}  // namespace stele::server
