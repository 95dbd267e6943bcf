// Knows every acknowledged write, and checks the disks and the members against them. Each write
// puts a key of its own, and no key is ever deleted. A failed check throws Violation.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "src/storage/mvcc/state_machine.h"
#include "tests/sim/recovery/image_disk.h"

namespace stele::sim {

// The keys on a set of disks: in a store or a WAL, in use or set aside.
struct Holdings {
  std::set<std::string> held;
  std::set<std::string> committed;  // the disk also shows that the write was committed

  // May change `disk`.
  void Add(SimFileSystem* disk, const StoreImages& images);
};

class Ledger {
 public:
  void OnAcknowledged(const std::string& key, std::int64_t revision);
  std::size_t acknowledged() const { return revisions_.size(); }

  // No acknowledged write has left its last disk since the last call of Rebase.
  void CheckDisks(const Holdings& now);
  // The operator has overwritten disks. From here on, what is left must stay. The exception is a
  // write that is left only at the end of a WAL, where nothing shows that it was committed: Raft
  // may overwrite it, and overwritten_tails counts those.
  void Rebase(const Holdings& now);
  std::size_t overwritten_tails() const { return overwritten_tails_; }

  // The store has each write at the revision that was acknowledged, and after the same write as in
  // every other store. Returns its keys in the order of their revisions.
  std::vector<std::string> CheckState(const std::string& who, const storage::ReadView& view);
  // `keys` has every write that CheckDisks demands.
  void CheckComplete(const std::string& who, const std::vector<std::string>& keys) const;

 private:
  std::map<std::string, std::int64_t> revisions_;
  std::set<std::string> protected_;
  std::set<std::string> in_tails_;
  std::map<std::string, std::string> predecessors_;
  std::size_t overwritten_tails_ = 0;
};

}  // namespace stele::sim
