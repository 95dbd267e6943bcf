#include "src/server/start/obstacle.h"

#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/storage/replace_file.h"

namespace stele::server {
namespace {

const char* TextOf(StartObstacle obstacle, const Options& options) {
  const bool is_pod = options.replicas > 0;
  switch (obstacle) {
    case StartObstacle::kNone:
      break;
    case StartObstacle::kNoLeader:
      return "this member has no data, and waits for a cluster with a leader to add it: {details}. "
             "If a majority has lost its data, start a member that still has it with {force}";
    case StartObstacle::kNotAdded:
      return "{details}. To join, a cluster must serve. {add}. {restore}";
    case StartObstacle::kNoToken:
      return "{details}. Waiting for a token from `stele member invite` in {token}";
    case StartObstacle::kDataBeside:
      return "no new cluster is started, because {details} has a member's data while {dir} has "
             "none. To serve that data or a backup, stop this member and put it in place of {dir}. "
             "To start an empty cluster, move {details} to another parent directory";
    case StartObstacle::kOwnCluster:
      return "--join: {dir} has a single-member cluster of its own, and {details}. To join, give "
             "--join-token-file with a token from `stele member invite`; to keep it, remove --join";
    case StartObstacle::kOtherCluster:
      return "--initial-cluster: {details}, which does not know this one by its token and peer "
             "URLs: correct the flags of either, or join that cluster. {add}. If that cluster is "
             "gone, start all members, or remove {record}";
    case StartObstacle::kMisplaced:
      return "data directory {dir}: {details}. {join}. {restore}";
    case StartObstacle::kLeftFromFirstStart:
      return "data directory {dir}: has a single-member cluster that never had a key, as after the "
             "first start of the package, but the flags name other members. To form or join their "
             "cluster, move {dir} away and start again. To stay alone, remove {details}";
    case StartObstacle::kCopy:
      return "data directory {dir}: is a copy: {details}. {join}. {restore}. If the member is "
             "moving here, stop it there for good, and remove {record}";
    case StartObstacle::kTwin:
      return "data directory {dir}: {details}. Restore all members again, each with its --name and "
             "--initial-advertise-peer-urls and the whole --initial-cluster. Or keep only one. "
             "{join}. To keep this one, stop the others, and remove {record}";
    case StartObstacle::kSuperseded:
      return is_pod ? "data directory {dir}: {details}, so this pod would serve other data behind "
                      "the same Service. {join}. {keep}, with the claims of the new cluster's pods"
                    : "data directory {dir}: {details}, so this member would serve old data beside "
                      "it. {join}. {restore}. To return to the old cluster instead, stop the new "
                      "one, and remove {record}";
  }
  return "";
}

std::string RecordName(PeerAnswer answer, const PeerIdentity& identity) {
  if (answer == PeerAnswer::kOriginal) return fmt::format("copy-{:x}", identity.self.value);
  if (answer == PeerAnswer::kTwin) return fmt::format("restored-twice-{:x}", identity.self.value);
  return fmt::format("{}-{:x}", answer == PeerAnswer::kSuccessor ? "superseded" : "refused",
                     identity.cluster_id);
}

}  // namespace

std::string Explain(StartObstacle obstacle, const std::string& details, const Options& options,
                    const Advice& advice, const std::string& record) {
  const std::string& token = options.join_token_file;
  return fmt::format(
      fmt::runtime(TextOf(obstacle, options)), fmt::arg("details", details),
      fmt::arg("dir", options.data_dir), fmt::arg("record", record),
      fmt::arg("join", advice.Join()), fmt::arg("keep", advice.Keep()),
      fmt::arg("add", Advice::Add()), fmt::arg("restore", Advice::Restore()),
      fmt::arg("token", token.empty() ? "--join-token-file, which is not given" : token),
      fmt::arg("force", options.replicas > 0 ? "--force-new-cluster-on (forceNewClusterOnPod)"
                                             : "--force-new-cluster"));
}

RefusalRecord::RefusalRecord(storage::FileSystem* fs, std::string member_dir, PeerAnswer answer,
                             const PeerIdentity& identity)
    : fs_(fs),
      directory_(std::move(member_dir)),
      answer_(answer),
      name_(RecordName(answer, identity)) {}

PeerReport RefusalRecord::Read() const {
  if (!fs_->Exists(path())) return {};
  const std::string text = fs_->ReadAll(path()).value_or("an earlier start was refused");
  return {answer_, text.substr(0, text.find('\n'))};
}

void RefusalRecord::Write(const PeerReport& report) const {
  if (report.answer == answer_ &&
      !storage::ReplaceFile(fs_, directory_, name_, report.details + "\n").ok()) {
    spdlog::warn("cannot write {}; disable this member's service", path());
  }
}

}  // namespace stele::server
