// Asks every member of a cluster how it is. Works without a quorum.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/command/stele_calls.h"

namespace stele::status {

// Why a member that is running did not serve this client.
enum class Refusal : std::uint8_t { kNone, kLogin, kTls };

struct MemberState {
  std::uint64_t id = 0;
  std::string name;  // empty: added, and never started
  bool is_learner = false;
  std::string endpoint;  // that answered, or that was tried
  // For etcd and release 0.1.0, it has what Maintenance.Status tells.
  std::optional<stelepb::ReportResponse> report;
  bool is_full_report = false;
  // Such as `the quota of prefix "/a/"`, or `a quota` if this user may not know. Safe to print.
  std::vector<std::string> refusing_quotas;
  std::string error;  // why there is no report
  Refusal refusal = Refusal::kNone;
};

// Voters and spares do.
inline bool ServesClients(const MemberState& member) {
  return !member.is_learner || (member.report && member.report->is_serving_spare());
}

// What counts against the member's quota.
inline std::int64_t BytesInUse(const stelepb::ReportResponse& report) {
  return report.store_bytes_in_use() > 0 ? report.store_bytes_in_use() : report.store_bytes();
}

struct Survey {
  std::vector<MemberState> members;  // empty: no endpoint answered
  std::vector<etcdserverpb::AlarmMember> alarms;
  bool has_quorum = false;  // a linearizable read succeeded
  std::string error;        // why there are no members
  Refusal refusal = Refusal::kNone;
  // The names of the members that have yet to adopt managed TLS, if known.
  std::optional<std::vector<std::string>> unadopted = std::nullopt;
  // The members have a quorum, but cannot read keys, because they follow another cluster.
  bool lacks_source = false;
  // Given endpoints at which a separate process answers with the ID of a member.
  std::vector<std::string> duplicates = {};
};

// Keeps its connections from one survey to the next. One thread at a time.
class Surveyor {
 public:
  using Connect =
      std::function<absl::StatusOr<std::unique_ptr<client::Client>>(const std::string& endpoint)>;

  using Fallback = std::function<std::vector<std::string>()>;

  // `fallback` gives the endpoints to ask if no voter answers at `endpoints`.
  // Members that are not among `endpoints` are asked at the client URL that they advertise.
  Surveyor(std::vector<std::string> endpoints, Connect connect, absl::Duration timeout,
           Fallback fallback = nullptr);

  // Takes a few timeouts at most, however many members are down.
  Survey Run();

  // For reads of keys. REQUIRES: the survey has a quorum
  client::Caller BestCaller(const Survey& survey) const;
  // For more calls to a member that has answered.
  client::Caller CallerOf(const MemberState& member) const;

 private:
  // Asks all endpoints at once.
  std::vector<MemberState> AskAll(const std::vector<std::string>& endpoints);

  // Of the `asked`, those that have a listed member's ID, but list themselves at other client URLs.
  std::vector<std::string> Duplicates(const std::vector<MemberState>& asked,
                                      const etcdserverpb::MemberListResponse& listed) const;

  const std::vector<std::string> endpoints_;
  const Connect connect_;
  const client::CallOptions options_;
  const Fallback fallback_;
  std::map<std::string, std::unique_ptr<client::Client>> clients_;  // by endpoint
};

// Says what is needed if Activity or Watchers is refused.
absl::Status ExplainInspectError(const absl::Status& status);

// Its name, or its ID if it has none. Safe to print.
std::string NameOf(const MemberState& member);

}  // namespace stele::status
