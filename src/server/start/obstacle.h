// The message of a member that waits or refuses to start, and the record for its next start.
#pragma once

#include <string>

#include "src/server/recovery/advice.h"
#include "src/server/start/peer_report.h"
#include "src/storage/file_system.h"

namespace stele::server {

// Returns a message with the cause and the remedy. `record` is the path of the RefusalRecord.
std::string Explain(StartObstacle obstacle, const std::string& details, const Options& options,
                    const Advice& advice = {}, const std::string& record = "");

// A file in member/ that keeps the response which ended a start, because its sender may be down at
// the next start. The name has an ID, so the record does not apply to other data.
class RefusalRecord {
 public:
  RefusalRecord(storage::FileSystem* fs, std::string member_dir, PeerAnswer answer,
                const PeerIdentity& identity);

  // Returns the recorded answer, or kEmpty if there is no record.
  PeerReport Read() const;
  // Records the report if it has the answer that this record is for.
  void Write(const PeerReport& report) const;
  std::string path() const { return directory_ + "/" + name_; }

 private:
  storage::FileSystem* const fs_;
  const std::string directory_;
  const PeerAnswer answer_;
  const std::string name_;
};

}  // namespace stele::server
