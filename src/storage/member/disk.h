// The disk of a member: its files, the stores in them, and its size. The programs have LocalDisk;
// the simulator has its own.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "src/storage/engine/engine.h"
#include "src/storage/file_system.h"
#include "src/storage/member/disk_size.h"
#include "src/storage/wal/log_store.h"

namespace stele::storage {
struct RocksEngineOptions;
}  // namespace stele::storage

namespace stele::server {

// Any thread.
class Disk {
 public:
  using OpenedEngine = absl::StatusOr<std::unique_ptr<storage::Engine>>;

  virtual ~Disk() = default;

  virtual storage::FileSystem* files() = 0;
  // Opens or creates the store in `dir`.
  virtual OpenedEngine OpenStore(const std::string& dir,
                                 const storage::RocksEngineOptions& options) = 0;
  // Changes no file.
  virtual OpenedEngine OpenStoreReadOnly(const std::string& dir) = 0;
  virtual absl::StatusOr<DiskSize> Measure(const std::string& path) = 0;
  // For a WAL below the existing directory `dir`, with a new salt.
  virtual storage::LogStoreOptions LogOptions(const std::string& dir) = 0;
};

// RocksDB on the file system of this machine.
class LocalDisk final : public Disk {
 public:
  // `files` outlives this object.
  explicit LocalDisk(storage::FileSystem* files) : files_(files) {}

  storage::FileSystem* files() override { return files_; }
  OpenedEngine OpenStore(const std::string& dir,
                         const storage::RocksEngineOptions& options) override;
  OpenedEngine OpenStoreReadOnly(const std::string& dir) override;
  absl::StatusOr<DiskSize> Measure(const std::string& path) override { return MeasureDisk(path); }
  storage::LogStoreOptions LogOptions(const std::string& dir) override;

 private:
  storage::FileSystem* const files_;
};

}  // namespace stele::server
