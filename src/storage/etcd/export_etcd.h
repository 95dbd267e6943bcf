// Writes a store as a snapshot of etcd: the reverse of import_etcd.h.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "proto/mvcc.pb.h"
#include "src/storage/engine/engine.h"
#include "src/storage/etcd/bolt_writer.h"
#include "src/storage/file_system.h"
#include "src/storage/state_machine/stored_state.h"

namespace stele::storage {

struct EtcdExport {
  std::int64_t revision = 0;
  std::uint64_t database_bytes = 0;  // what etcd counts against its quota
};

// Writes the database in bounded steps. Equal stores give equal bytes. It appends to the file,
// except that the last step writes the first pages.
class EtcdExporter {
 public:
  enum class OwnRecords : std::uint8_t { kLeftOut, kIncluded };  // see own_records.h

  // `store` and the empty `file` outlive the exporter.
  EtcdExporter(const EngineSnapshot& store, WritableFile* file, OwnRecords own_records);

  // Reads about a mebibyte. After an error, the exporter is unusable.
  absl::Status Step();

  bool is_done() const { return stage_ == Stage::kDone; }
  std::int64_t reached_revision() const { return reached_.main; }
  // The revision is known after the first step, and the size after the last.
  EtcdExport result() const { return {state_.current_revision, database_bytes_}; }

 private:
  enum class Stage : std::uint8_t { kStart, kChanges, kMeta, kDone };

  absl::Status Begin();
  absl::Status AddChange();
  absl::Status FlushStamps();
  absl::Status EndChanges();
  absl::Status AddMetaRecord();
  absl::Status Finish();
  absl::Status AddOwn(std::string_view key, std::string_view value);
  absl::Status EndBuckets(const char* of_etcd, const char* own);

  const EngineSnapshot& store_;
  const bool has_own_records_;
  BoltWriter out_;
  Stage stage_ = Stage::kStart;
  StoredState state_;
  std::unique_ptr<Iterator> records_;  // of the stage
  Revision reached_{1, 0};
  std::string stamps_;   // that are not written yet
  mvccpb::KeyValue kv_;  // memory for reuse
  std::string value_;
  std::uint64_t database_bytes_ = 0;
};

// Replaces the file at `path` with a bbolt database and its SHA-256, and syncs it. The database has
// the history since the last compaction, leases, alarms, users and roles, and no members. `reached`
// is called with the revision that is being written and the last one.
absl::StatusOr<EtcdExport> ExportEtcd(
    const EngineSnapshot& store, FileSystem* fs, const std::string& path,
    absl::FunctionRef<void(std::int64_t revision, std::int64_t last)> reached);

}  // namespace stele::storage
