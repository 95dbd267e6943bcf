// What a member that waits or refuses tells the operator, and its next start.
#pragma once

#include <string>

#include "src/server/recovery/advice.h"
#include "src/server/start/peer_survey.h"
#include "src/storage/file_system.h"

namespace stele::server {

// The cause and the way out. `record` is the path of the RefusalRecord. Pure.
std::string Explain(StartObstacle obstacle, const std::string& details, const Options& options,
                    const Advice& advice = {}, const std::string& record = "");

// A file in member/ for an answer that ended a start, because its sender may be away at the next.
// The name has an ID, so the record does not apply once the directory has other data.
class RefusalRecord {
 public:
  RefusalRecord(storage::FileSystem* fs, std::string member_dir, PeerAnswer answer,
                const PeerIdentity& identity);

  // kEmpty if there is none.
  Survey Read() const;
  // Does nothing for another answer than this record's.
  void Write(const Survey& survey) const;
  std::string path() const { return directory_ + "/" + name_; }

 private:
  storage::FileSystem* const fs_;
  const std::string directory_;
  const PeerAnswer answer_;
  const std::string name_;
};

}  // namespace stele::server
