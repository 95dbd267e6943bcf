// The small files of a member: who it is (boot) and which store is in force (CURRENT).
#include <memory>
#include <string>

#include "src/raft/check.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/current_store.h"
#include "src/storage/wal/crc32c.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::server {
namespace {

void Write(storage::FileSystem* fs, const std::string& path, std::string_view bytes) {
  const auto file = fs->OpenForWrite(path);
  STELE_CHECK(file.ok() && (*file)->WriteAt(0, std::as_bytes(std::span(bytes))).ok());
}

void CheckBootRecord(std::string_view bytes) {
  sim::SimFileSystem fs(1);
  Write(&fs, "/boot", bytes);
  const auto record = ReadBootRecord(&fs, "");
  STELE_CHECK(record.ok() ? record->has_value()
                          : absl::IsDataLoss(record.status()) ||
                                absl::IsUnimplemented(record.status()));  // of another format
  if (!record.ok()) return;
  STELE_CHECK(WriteBootRecord(&fs, "", **record).ok());
  const auto again = ReadBootRecord(&fs, "");
  STELE_CHECK(again.ok() && (*again)->SerializeAsString() == (*record)->SerializeAsString());
}

// Whatever CURRENT says, a store is opened that it names, or nothing is touched.
void CheckCurrent(std::string_view bytes) {
  sim::SimFileSystem fs(1);
  for (const char* dir : {"/store", "/store/store-0", "/store/store-7"}) {
    STELE_CHECK(fs.CreateDir(dir).ok());
  }
  Write(&fs, "/store/CURRENT", bytes);
  std::string opened;
  const auto store = CurrentStore::Open(&fs, "/store", "", [&](const std::string& dir) {
    opened = dir;
    return absl::StatusOr<std::unique_ptr<storage::Engine>>(std::make_unique<storage::MemEngine>());
  });
  if (store.ok()) {
    STELE_CHECK(opened == "/store/store-0" || opened == "/store/store-7");
    STELE_CHECK(fs.Exists(opened));
  } else {
    STELE_CHECK(fs.Exists("/store/store-0") && fs.Exists("/store/store-7"));
  }
}

void Run(std::string_view input) {
  fuzz::Input in(input);
  const bool sign = (in.TakeByte() & 1) != 0;
  const std::string bytes(in.rest());
  if (sign) {
    char checksum[9];
    std::snprintf(checksum, sizeof(checksum), "%08x", storage::wal::Crc32c(bytes));
    CheckBootRecord("stele boot record 1\n" + std::string(checksum) + bytes);
  } else {
    CheckBootRecord(bytes);
    CheckCurrent(bytes);
  }
}

const fuzz::Registration kTarget("member_files", Run);

}  // namespace
}  // namespace stele::server
