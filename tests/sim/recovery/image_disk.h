// The Disk of a simulated machine. A store is a memory engine, and its only file names an image of
// what was flushed. So a store is copied, renamed, sent and backed up like any other directory.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "src/storage/member/disk.h"
#include "tests/sim/sim_file_system.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::sim {

// All images of one world. They never change.
class StoreImages {
 public:
  absl::Status Save(storage::FileSystem* files, const std::string& dir, storage::FamilyMaps maps);
  // kNotFound if `dir` holds no store.
  absl::StatusOr<storage::FamilyMaps> Load(storage::FileSystem* files,
                                           const std::string& dir) const;

 private:
  std::vector<storage::FamilyMaps> images_;
};

class ImageDisk final : public server::Disk {
 public:
  // Both outlive this object and its stores.
  ImageDisk(SimFileSystem* files, StoreImages* images) : files_(files), images_(images) {}

  storage::FileSystem* files() override { return files_; }
  OpenedEngine OpenStore(const std::string& dir,
                         const storage::RocksEngineOptions& options) override;
  OpenedEngine OpenStoreReadOnly(const std::string& dir) override;
  absl::StatusOr<server::DiskSize> Measure(const std::string& path) override;
  storage::LogStoreOptions LogOptions(const std::string& dir) override;

 private:
  OpenedEngine Load(const std::string& dir, const storage::FlushFence* fence);

  SimFileSystem* const files_;
  StoreImages* const images_;
};

}  // namespace stele::sim
