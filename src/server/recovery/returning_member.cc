#include "src/server/recovery/returning_member.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/server/recovery/fetch_members.h"
#include "src/server/recovery/kept_data.h"
#include "src/server/recovery/node_parts.h"
#include "src/server/recovery/replace_self.h"
#include "src/server/rpc/errors.h"
#include "src/server/runtime/pause.h"
#include "src/storage/member/member_ids.h"

namespace stele::server {
namespace {

constexpr absl::Duration kReturnCallTimeout = absl::Seconds(2);
constexpr absl::Duration kReturnPause = absl::Milliseconds(500);

// The same after a crash, so that asking again adds no second member.
std::uint64_t IdAfter(std::uint64_t id) { return MemberIdOf({fmt::format("{:x}", id)}, "return"); }

class Return {
 public:
  explicit Return(const ReturningMember& member) : member_(member), old_id_(record().member_id()) {
    stelepb::BootRecord future = record();
    future.mutable_repair()->set_successor_id(IdAfter(old_id_));
    successor_ = SuccessorOf(future);
    const Options& options = *member.options;
    if (successor_.peer_urls().empty() || options.Given("initial-advertise-peer-urls")) {
      std::vector<std::string> own = options.initial_advertise_peer_urls;
      std::ranges::sort(own);
      successor_.mutable_peer_urls()->Assign(own.begin(), own.end());
    }
  }

  std::set<std::string> Urls() const {
    const std::vector<std::string> known = UrlsOfOthers(member_.boot->members(), {old_id_});
    std::set<std::string> urls(known.begin(), known.end());
    for (const InitialMember& each : member_.options->initial_members) {
      urls.insert(each.peer_urls.begin(), each.peer_urls.end());
    }
    for (const std::string& own : successor_.peer_urls()) urls.erase(own);
    return urls;
  }

  // NotFound: the removal is final.
  absl::Status TryAt(const std::string& url) {
    absl::StatusOr<BootState::Members> members = ListAt(url);
    if (!members.ok()) return members.status();
    if (HasMember(*members, {record().member_id()})) {
      return absl::UnavailableError("it still lists this member");
    }
    while (!HasMember(*members, {successor_.id()})) {
      const absl::Status asked = AskAt(url);
      if (asked == MemberNotFoundError()) return absl::NotFoundError("");
      if (!asked.ok() && asked != MemberExistsError()) {
        return absl::UnavailableError(asked.message());
      }
      members = ListAt(url);
      if (!members.ok()) return members.status();
      // An earlier attempt added this ID, and it was removed before it ever started.
      if (!HasMember(*members, {successor_.id()})) {
        old_id_ = successor_.id();
        successor_.set_id(IdAfter(old_id_));
      }
    }
    stelepb::MemberRecord& former = members->emplace_back(successor_);
    former.set_id(record().member_id());
    member_.boot->set_members(*members);
    return member_.boot->BeginRepair(kReturnCause, successor_.id());
  }

 private:
  const stelepb::BootRecord& record() const { return member_.boot->record(); }

  absl::StatusOr<BootState::Members> ListAt(const std::string& url) const {
    const auto list = FetchMembers({url}, member_.network, kReturnCallTimeout);
    if (!list.ok()) return absl::UnavailableError(list.status().message());
    if (list->cluster_id() != record().cluster_id()) {
      return absl::UnavailableError("it belongs to another cluster");
    }
    return BootState::Members(list->members().begin(), list->members().end());
  }

  absl::Status AskAt(const std::string& url) const {
    stelepb::Command change;
    if (member_.options->replicas > 0) {
      *change.mutable_member_add()->mutable_member() = successor_;
    } else {
      // The leader turns this into an addition if a spare has replaced the old member.
      change.mutable_member_replace()->set_old_member_id(old_id_);
      *change.mutable_member_replace()->mutable_new_member() = successor_;
    }
    return AskMemberChange(url, member_.network, record().cluster_id(), change, kReturnCallTimeout);
  }

  const ReturningMember member_;
  std::uint64_t old_id_;
  stelepb::MemberRecord successor_;
};

}  // namespace

bool AskToReturn(const ReturningMember& member, const std::function<bool()>& give_up) {
  if (member.boot->record().member_id() == 0) return false;
  Return attempt(member);
  std::set<std::string> told;
  while (true) {
    for (const std::string& url : attempt.Urls()) {
      if (give_up()) return false;
      const absl::Status status = attempt.TryAt(url);
      if (status.ok() || absl::IsNotFound(status)) return status.ok();
      std::string cause = fmt::format("{}: {}", url, std::string(status.message()));
      if (member.waits && !told.contains(cause)) {
        spdlog::warn("this member was removed, and cannot return yet: {}", cause);
        told.insert(std::move(cause));
      }
    }
    if (!member.waits || !PauseUnless(give_up, *member.host, kReturnPause)) return false;
  }
}

}  // namespace stele::server
