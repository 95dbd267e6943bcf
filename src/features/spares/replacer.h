// On the leader, carries out PlanSpares.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "src/features/spares/spares.h"
#include "src/server/member/member.h"
#include "src/server/membership/membership.h"

namespace stele::server {

class Replacer {
 public:
  explicit Replacer(Member* member);

  // On the apply thread, or before it runs.
  void OnSettingsChanged();
  // On the peer loop, once a second.
  void Tick();

  // Any thread. Empty unless this member leads and the number of voters is set.
  std::optional<stelepb::SpareReport> report() const;
  std::uint64_t replacements() const { return replacements_; }

 private:
  std::shared_ptr<const ClusterSettings> settings() const;
  void Lead(const raft::Status& status);
  void Act(const SpareFacts& facts, const SparePlan& plan);
  void RemoveStaleSetting(const SpareFacts& facts);
  // `then` runs on the peer loop if the change has succeeded.
  void ChangeSetting(stelepb::SettingChange change, std::function<void()> then = nullptr);

  const Clock& clock_;
  TaskLoop& peer_loop_;
  Replica& replica_;
  Membership& membership_;

  // Of the peer loop.
  bool is_changing_ = false;  // a setting or the members
  raft::Term term_;           // of `contacts_`
  Contacts contacts_;
  absl::Duration last_replacement_ = -absl::InfiniteDuration();

  std::atomic<std::uint64_t> replacements_ = 0;
  mutable std::mutex mutex_;  // guards what follows
  std::shared_ptr<const ClusterSettings> settings_;
  std::optional<stelepb::SpareReport> report_;
};

}  // namespace stele::server
