// The machines of one simulated history, their network and their clients, and the commands that an
// operator can run on them. A command blocks while virtual time passes.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "proto/command.pb.h"
#include "src/storage/member/import_staging.h"
#include "tests/sim/recovery/ledger.h"
#include "tests/sim/recovery/machine.h"

namespace stele::sim {

using MemberRecords = std::vector<stelepb::MemberRecord>;

// The value of --initial-cluster.
std::string InitialClusterOf(const std::vector<Machine*>& machines);

stelepb::Command SettingCommand(const std::string& name, const std::string& value);

class Site {
 public:
  // `member_flags` are given to every member. `prints`: the trace goes to the standard output.
  Site(std::uint64_t seed, int machines, const std::vector<std::string>& member_flags, bool prints);

  const std::vector<Machine*>& machines() const { return machines_; }
  Switchboard& switchboard() { return switchboard_; }
  Ledger& ledger() { return ledger_; }
  EventQueue& queue() { return queue_; }
  StoreImages& images() { return images_; }
  Micros now() const { return queue_.now(); }
  std::uint64_t events() const { return queue_.executed(); }
  bool prints() const { return prints_; }
  void Trace(std::string_view who, std::string_view line) const;

  void RunFor(Micros time);
  // Whether `done` came true within `patience`.
  bool RunUntil(const std::function<bool()>& done, Micros patience);
  // From now on a client writes to a random member at this mean interval. 0: no client writes.
  void SetWriteInterval(Micros interval);

  // Those that acknowledge a write now.
  std::vector<Machine*> Serving();
  // The answer of that member; Unavailable if it is not ready or gives none.
  absl::Status Propose(Machine* at, const stelepb::Command& command);
  // SIGTERM, and SIGKILL if that takes too long.
  void Stop(Machine* machine);
  // `stele member add`, `remove` and `update` at a ready member. Nothing if it was refused or timed
  // out.
  std::optional<MemberRecords> AddMember(Machine* at, const std::string& url);
  std::optional<MemberRecords> RemoveMember(Machine* at, std::uint64_t id);
  std::optional<MemberRecords> UpdateMember(Machine* at, std::uint64_t id, const std::string& url);
  // `stele snapshot save` at a ready member; the last one that succeeded is kept.
  void SaveBackup(Machine* at);
  // `stele snapshot restore` of that backup into a new data directory of a stopped member, which
  // gets the flags for it.
  void RestoreBackup(Machine* machine, const std::string& initial_cluster);

  // These stopped machines were an etcd cluster, and have agreed on its import. Their next start
  // finishes it.
  void ImportEtcd(const std::vector<Machine*>& machines);
  bool was_etcd(const Machine* machine) const;
  // The same for a stopped machine that has etcd's files again. Alone it begins a new history;
  // otherwise it starts empty.
  void ImportEtcdAgain(Machine* machine);

  // Until this is called, every disk is intact and a quarantine is a violation.
  void NoteDamage() { has_damage_ = true; }

  Holdings CurrentHoldings();
  // The checks of Ledger, on all disks and all ready members.
  void Check();

 private:
  void OnLog(std::string_view who, std::string_view line);
  void Write(Machine* machine, std::function<void(bool acknowledged)> done);
  void StageImport(Machine* machine, const server::ImportedMember& member);
  void WriteOften(std::uint64_t client);
  std::optional<MemberRecords> ChangeMembers(Machine* at, const stelepb::Command& change);

  const bool prints_;
  RandomStream random_;
  EventQueue queue_;
  Switchboard switchboard_;
  StoreImages images_;
  Ledger ledger_;
  std::string backup_;
  std::map<int, server::ImportedMember> imports_;  // by machine
  Micros write_interval_ = 0;
  std::uint64_t client_ = 0;
  std::uint64_t writes_ = 0;
  int restores_ = 0;
  bool has_damage_ = false;
  std::string needless_quarantine_;
  std::vector<std::unique_ptr<Machine>> owned_;
  std::vector<Machine*> machines_;
};

}  // namespace stele::sim
