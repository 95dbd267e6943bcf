// Builds the tree that a TreeSender describes. It syncs nothing.
#pragma once

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "src/base/descriptor.h"
#include "src/fleet/transfer/tree_stream.h"

namespace stele::fleet {

class TreeReceiver {
 public:
  // Nothing else may write below `top`.
  explicit TreeReceiver(const std::string& top);

  absl::Status Take(const TreeMessage& message);

 private:
  // These return false with errno set.
  bool Apply(const TreeMessage& message);
  bool EnterDirectory(const TreeMessage& message);
  bool Enter(const std::string& name, int flags);
  bool Leave(const TreeMessage& message);
  bool MakeSpecial(const TreeMessage& message) const;
  bool MakeHardLink(const TreeMessage& message) const;
  bool Clear(const std::string& name) const;
  int current() const { return open_.back().get(); }

  std::vector<Descriptor> open_;  // the top, and what was entered
};

}  // namespace stele::fleet
