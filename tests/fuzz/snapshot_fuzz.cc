// A store that another member sends: a stream of chunks, in any order and with any names.
#include <string>

#include "src/raft/check.h"
#include "src/server/peer/snapshot_files.h"
#include "src/storage/wal/crc32c.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/sim/sim_file_system.h"

namespace stele::server {
namespace {

constexpr char kDir[] = "/store";

// Complete, all that the header announced is there; else nothing is.
void CheckDirectory(sim::SimFileSystem* fs, bool complete, const stelepb::SnapshotHeader& header) {
  const auto names = fs->List(kDir);
  STELE_CHECK(names.ok() && names->size() == (complete ? 1 : 0));
  if (!complete) return;
  const std::string store = std::string(kDir) + "/" + names->front();
  const auto files = fs->List(store);
  STELE_CHECK(files.ok() &&
              static_cast<int>(files->size()) == header.files_size() + header.kept_files_size());
  for (const stelepb::SnapshotFile& file : header.files()) {
    const auto size = fs->FileSize(store + "/" + file.name());
    STELE_CHECK(size.ok() && *size == file.size());
  }
}

void Run(std::string_view input) {
  sim::SimFileSystem fs(1);
  STELE_CHECK(fs.CreateDir(kDir).ok());
  bool complete = false;
  stelepb::SnapshotHeader header;
  {
    SnapshotFiles files(&fs, kDir);
    absl::Status status;
    for (fuzz::Input in(input); !in.empty() && status.ok() && !files.complete();) {
      const std::string_view bytes = in.TakeCounted();
      stelepb::SnapshotChunk chunk;
      if (!chunk.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) break;
      // A checksum is beyond guessing: none stands for the right one.
      if (chunk.crc32c() == 0) chunk.set_crc32c(storage::wal::Crc32c(chunk.data()));
      status = chunk.has_header() ? files.Begin(chunk.header()) : files.Add(chunk);
    }
    complete = files.complete();
    header = files.header();
  }
  CheckDirectory(&fs, complete, header);
}

const fuzz::Registration kTarget("snapshot", Run);

}  // namespace
}  // namespace stele::server
