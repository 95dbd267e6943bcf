// What the members of a cluster have reported about themselves.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/stele.pb.h"

namespace stele::status {

// Why a member that is running did not serve this client.
enum class Refusal : std::uint8_t { kNone, kLogin, kTls, kOutOfService };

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

// Its name, or its ID if it has none. Safe to print.
std::string NameOf(const MemberState& member);

// "1 member", "2 members".
std::string Counted(std::int64_t count, const std::string& noun);

// The committed entries that the member has not applied. REQUIRES: it has a report
std::uint64_t LagOf(const Survey& survey, const MemberState& member);

// A member whose client URL cannot be reached from here may still take part in the cluster.
bool IsConnectedToLeader(const Survey& survey, const MemberState& member);

}  // namespace stele::status
