#include "src/features/import/import_survey.h"

#include <future>
#include <utility>

#include "proto/peer.pb.h"
#include "src/features/import/etcd_probe.h"
#include "src/features/import/import_plan.h"
#include "src/features/import/import_service.h"
#include "src/server/peer/call_once.h"

namespace stele::server {
namespace {

constexpr absl::Duration kSurveyTimeout = absl::Seconds(2);

// What is at one URL. At most one field is set.
struct UrlFinding {
  std::optional<stelepb::ImportResponse> importing;
  std::optional<stelepb::ImportedState> running;
  bool is_etcd = false;
  std::string failure;
};

UrlFinding AskUrl(const PeerDialer& dialer, const std::string& url,
                  const stelepb::ImportRequest& request) {
  UrlFinding found;
  absl::StatusOr<std::string> bytes =
      CallOnce(dialer.To(url), kImportMethod, request.SerializeAsString(), kSurveyTimeout);
  if (stelepb::ImportResponse response; bytes.ok() && response.ParseFromString(*bytes)) {
    found.importing = std::move(response);
    return found;
  }
  if (absl::IsUnimplemented(bytes.status())) {
    stelepb::MemberListQuestion question;
    question.set_serializable(true);
    bytes = CallOnce(dialer.To(url), "/stelepb.Peer/ListMembers", question.SerializeAsString(),
                     kSurveyTimeout);
    if (stelepb::MemberList list; bytes.ok() && list.ParseFromString(*bytes)) {
      if (list.cluster_id() == request.cluster_id()) found.running = ImportOfCluster(list);
      if (!found.running) found.failure = "it runs Stele without this etcd cluster's data";
      return found;
    }
  }
  found.is_etcd = ProbeEtcd(dialer, url, kSurveyTimeout) == request.cluster_id();
  if (!found.is_etcd) found.failure = std::string(bytes.status().message());
  return found;
}

template <class Ask>
auto AskInParallel(const std::set<std::string>& urls, const Ask& ask) {
  std::map<std::string, std::future<decltype(ask(std::string()))>> results;
  for (const std::string& url : urls) results[url] = std::async(std::launch::async, ask, url);
  return results;
}

}  // namespace

ImportSurvey SurveyImport(const PeerDialer& dialer, const std::set<std::string>& urls,
                          const stelepb::ImportRequest& request) {
  ImportSurvey survey;
  const auto ask = [&](const std::string& url) { return AskUrl(dialer, url, request); };
  for (auto& [url, result] : AskInParallel(urls, ask)) {
    UrlFinding found = result.get();
    if (found.importing) {
      survey.logs.push_back(found.importing->log());
      if (found.importing->has_state()) survey.source = std::move(found.importing);
    } else if (found.running) {
      survey.running = std::move(found.running);
    } else if (found.is_etcd) {
      survey.etcd_urls.push_back(url);
    } else {
      survey.failures[url] = std::move(found.failure);
    }
  }
  return survey;
}

std::vector<std::string> FindEtcdMembers(const PeerDialer& dialer,
                                         const std::set<std::string>& urls,
                                         std::uint64_t cluster_id) {
  std::vector<std::string> found;
  const auto probe = [&](const std::string& url) { return ProbeEtcd(dialer, url, kSurveyTimeout); };
  for (auto& [url, result] : AskInParallel(urls, probe)) {
    if (result.get() == cluster_id) found.push_back(url);
  }
  return found;
}

}  // namespace stele::server
