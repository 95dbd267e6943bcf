// Notices objects that something other than Stele has removed from an archive. It only lists names.
// proof.h reads the objects.
#pragma once

#include <string>

#include "absl/status/status.h"
#include "src/storage/archive/archive.h"

namespace stele::archive {

// Compares an archive with what the uploader remembers of it. Listing a whole archive can take
// longer than the upload interval, so each step lists one part: the checkpoints, a sixteenth of the
// chunks, or a folder of the log after the newest checkpoint.
class Audit {
 public:
  // DataLoss if the next part lacks an object of `known`.
  absl::Status Step(const Archive& archive, const Catalog& known);

 private:
  std::string last_prefix_;
};

// Takes checkpoints that are not whole out of `catalog`, from both ends up to the first whole one.
// Removes no object.
absl::Status DropBrokenCheckpoints(const Archive& archive, Catalog* catalog);

}  // namespace stele::archive
