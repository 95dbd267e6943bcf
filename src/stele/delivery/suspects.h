// Finds the instances that make a check fail, such as one with a name that does not resolve. The
// files can then still follow all other instances, and all drains. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "src/stele/delivery/snapshot.h"

namespace stele::delivery {

class Suspects {
 public:
  // Each is written as INSTANCE.SERVICE.
  using Instances = std::set<std::string>;

  // What to leave out after the whole snapshot was refused, in the order in which to try it.
  // `has_edits` says that the templates differ from those of the last delivery.
  std::vector<Instances> Tries(const Snapshot& snapshot, bool has_edits) const;
  static Snapshot Without(const Instances& instances, Snapshot snapshot);
  void NoteDelivery(const Snapshot& delivered, const Instances& left_out);

  const Instances& left_out() const { return left_out_; }

 private:
  bool IsNew(const stele::ServiceRecord& record) const;
  bool EmptiesAService(const Instances& instances, const Snapshot& snapshot) const;

  bool has_delivered_ = false;
  std::vector<stele::ServiceRecord> delivered_;  // sorted by their paths
  text::StringMap delivered_keys_;
  Instances left_out_;
};

}  // namespace stele::delivery
