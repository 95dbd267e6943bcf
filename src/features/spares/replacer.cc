#include "src/features/spares/replacer.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/pki/setting_names.h"
#include "src/base/text/printable.h"
#include "src/raft/conf_change.h"
#include "src/server/rpc/setting_port.h"

namespace stele::server {
namespace {

// A member that was replaced longer ago than this many replacements exits when it returns.
constexpr std::size_t kReplacedMarksMax = 100;

std::string NameAndId(const SpareFacts& facts, std::uint64_t id) {
  const auto member = std::ranges::find(facts.members, id, &stelepb::MemberRecord::id);
  return fmt::format("{:x} '{}'", id, text::Printable(member->name()));
}

stelepb::SettingChange RemovalOf(const char* prefix, std::uint64_t member_id) {
  stelepb::SettingChange change;
  change.set_name(pki::MemberSetting(prefix, member_id));
  change.set_remove(true);
  return change;
}

}  // namespace

Replacer::Replacer(Member* member)
    : clock_(member->common().clock),
      peer_loop_(member->peer_loop()),
      replica_(member->replica()),
      membership_(member->peers().membership()) {
  OnSettingsChanged();
}

void Replacer::OnSettingsChanged() {
  auto read = std::make_shared<const ClusterSettings>(ClusterSettings::Read(*replica_.View()));
  replica_.set_learners_are_spares(read->policy.voters() > 0);
  const std::lock_guard lock(mutex_);
  settings_ = std::move(read);
}

std::shared_ptr<const ClusterSettings> Replacer::settings() const {
  const std::lock_guard lock(mutex_);
  return settings_;
}

std::optional<stelepb::SpareReport> Replacer::report() const {
  const std::lock_guard lock(mutex_);
  return replica_.facts().is_leader && settings_->policy.voters() > 0 ? report_ : std::nullopt;
}

void Replacer::Tick() {
  if (replica_.facts().is_leader && settings()->policy.voters() > 0) {
    return replica_.raft_loop().Post(NodeInput{[this](const raft::RawNode& raft) {
      if (raft.IsLeader()) peer_loop_.Post([this, status = raft.GetStatus()] { Lead(status); });
    }});
  }
  contacts_.clear();
  const std::lock_guard lock(mutex_);
  report_.reset();
}

void Replacer::Lead(const raft::Status& status) {
  if (std::exchange(term_, status.hard_state.term) != status.hard_state.term) contacts_.clear();
  const absl::Duration now = clock_.Now();
  contacts_ = UpdateContacts(contacts_, status, now, replica_.peer_fitness());
  const Reader::View view = replica_.View();
  const SpareFacts facts{
      *settings(), view->Members(),           contacts_,        RebootingMembers(*view),
      now,         clock_.UnixMilliseconds(), last_replacement_};
  const SparePlan plan = PlanSpares(facts);
  {
    const std::lock_guard lock(mutex_);
    report_ = plan.report;
  }
  if (is_changing_ || raft::IsJoint(status.conf_state)) return;
  plan.promoted != 0 ? Act(facts, plan) : RemoveStaleSetting(facts);
}

void Replacer::Act(const SpareFacts& facts, const SparePlan& plan) {
  stelepb::Command change;
  std::string done = "spare " + NameAndId(facts, plan.promoted);
  if (plan.replaced == 0) {
    change.mutable_member_promote()->set_member_id(plan.promoted);
    done += fmt::format(" is now a voter, because there were fewer than {}", plan.report.voters());
  } else {
    change.mutable_member_replace()->set_old_member_id(plan.replaced);
    change.mutable_member_replace()->mutable_new_member()->set_id(plan.promoted);
    const absl::Duration silence = facts.now - facts.contacts.at(plan.replaced).heard_at;
    done += fmt::format(" has replaced member {}, which was silent for {}",
                        NameAndId(facts, plan.replaced),
                        absl::FormatDuration(absl::Trunc(silence, absl::Seconds(1))));
  }
  auto change_members = [this, change, done] {
    is_changing_ = true;
    membership_.ChangeByItself(
        change, [this, done, replaces = change.has_member_replace()](const absl::Status& status) {
          is_changing_ = false;
          if (!status.ok()) return;  // the next tick decides again
          spdlog::warn("{}", done);
          if (!replaces) return;
          last_replacement_ = clock_.Now();
          ++replacements_;
        });
  };
  if (plan.replaced == 0) return change_members();
  // The mark comes first: whoever knows of the removal then also knows that the member may return.
  stelepb::SettingChange mark;
  mark.set_name(pki::MemberSetting(pki::kReplacedPrefix, plan.replaced));
  ChangeSetting(std::move(mark), std::move(change_members));
}

void Replacer::RemoveStaleSetting(const SpareFacts& facts) {
  const ClusterSettings& current = facts.settings;
  for (const auto& [id, version] : current.replaced) {
    // It came back between its mark and its replacement. If the operator removes it, that is final.
    const auto contact = facts.contacts.find(id);
    const bool is_back = id == replica_.member_id() ||
                         (contact != facts.contacts.end() && contact->second.heard_at == facts.now);
    if (!is_back) continue;
    stelepb::SettingChange removal = RemovalOf(pki::kReplacedPrefix, id);
    removal.set_check_version(true);
    removal.set_if_version(version);
    return ChangeSetting(std::move(removal));
  }
  if (current.replaced.size() > kReplacedMarksMax) {
    const auto oldest = std::ranges::min_element(current.replaced, {},
                                                 [](const auto& mark) { return mark.second; });
    return ChangeSetting(RemovalOf(pki::kReplacedPrefix, oldest->first));
  }
  for (const auto& [id, placement] : current.placements) {
    if (!HasMember(facts.members, {id})) {
      return ChangeSetting(RemovalOf(pki::kPlacementsPrefix, id));
    }
  }
}

void Replacer::ChangeSetting(stelepb::SettingChange change, std::function<void()> then) {
  is_changing_ = true;
  ProposeSetting(&replica_.proposals(), std::move(change),
                 [this, then = std::move(then)](const auto& version) {
                   peer_loop_.Post([this, then, has_succeeded = version.ok()] {
                     is_changing_ = false;
                     if (has_succeeded && then != nullptr) then();
                   });
                 });
}

}  // namespace stele::server
