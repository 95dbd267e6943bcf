#include "src/server/recovery/successor_check.h"

#include <fstream>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/file_replacement.h"
#include "src/server/recovery/bootstrapper.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/recovery/node_parts.h"

namespace stele::server {

SuccessorCheck::SuccessorCheck(const Options& options, const std::string& member_dir,
                               const PeerIdentity& identity, PeerNetwork* network)
    : options_(options),
      record_path_(fmt::format("{}/superseded-{:x}", member_dir, identity.cluster_id)),
      identity_(identity),
      network_(network) {}

absl::Status SuccessorCheck::Search(const std::vector<stelepb::MemberRecord>& members) const {
  // Only the cluster's own CAs prove that the other cluster was made from this one.
  if (!options_.manages_certificates || options_.former != nullptr) return absl::OkStatus();
  for (const std::string& url : UrlsOfOthers(members, identity_.self)) {
    const auto list = ListOfOtherCluster(url, network_, identity_.cluster_id);
    // Only a cluster with a leader answers the second request.
    if (!list || !FetchMembers({url}, network_, absl::Seconds(2)).ok()) continue;
    const std::string finding = fmt::format(
        "the member at {} has continued as the new cluster {:x}", url, list->cluster_id());
    if (!ReplaceWholeFile(record_path_, finding + "\n")) {
      spdlog::warn("cannot write {}; disable this member's service", record_path_);
    }
    return Refusal(finding);
  }
  return absl::OkStatus();
}

absl::Status SuccessorCheck::Recall() const {
  if (!options_.manages_certificates) return absl::OkStatus();
  std::string finding;
  return std::getline(std::ifstream(record_path_), finding) ? Refusal(finding) : absl::OkStatus();
}

absl::Status SuccessorCheck::Refusal(const std::string& finding) const {
  return absl::FailedPreconditionError(fmt::format(
      "data directory {}: {}, so this member would serve old data beside it. To join the new "
      "cluster, move this directory away, and start with --join and a token from `stele member "
      "invite`. To return to the old cluster instead, stop the new one, and remove {}",
      options_.data_dir, finding, record_path_));
}

}  // namespace stele::server
