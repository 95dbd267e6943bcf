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
#include "src/base/status/survey.h"
#include "src/command/stele_calls.h"

namespace stele::status {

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
  // Asks again the members that have a report.
  void RenewReports(std::vector<MemberState>* members);

  // Of the `asked`, those that have a listed member's ID, but list themselves at other client URLs.
  std::vector<std::string> Duplicates(const std::vector<MemberState>& asked,
                                      const etcdserverpb::MemberListResponse& listed) const;

  const std::vector<std::string> endpoints_;
  const Connect connect_;
  const client::CallOptions options_;
  const Fallback fallback_;
  std::map<std::string, std::unique_ptr<client::Client>> clients_;  // by endpoint
};

}  // namespace stele::status
