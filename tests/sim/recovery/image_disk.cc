#include "tests/sim/recovery/image_disk.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/storage/engine/rocks_options.h"
#include "src/storage/replace_file.h"

namespace stele::sim {
namespace {

constexpr char kImageFile[] = "IMAGE";

class ImageEngine final : public storage::MemEngine {
 public:
  ImageEngine(const std::shared_ptr<storage::MemDisk>& flushed, storage::FileSystem* files,
              StoreImages* images, const std::string& dir, const storage::FlushFence* fence)
      : MemEngine(flushed, dir, fence),
        flushed_(flushed),
        files_(files),
        images_(images),
        dir_(dir) {}

  absl::Status Flush() override {
    const absl::Status status = MemEngine::Flush();
    return status.ok() ? images_->Save(files_, dir_, flushed_->Load(dir_)) : status;
  }

  absl::Status Checkpoint(const std::string& dir) override {
    if (files_->Exists(dir)) return absl::AlreadyExistsError(dir);
    absl::Status status = Flush();
    if (status.ok()) status = files_->CreateDir(dir);
    if (status.ok()) status = MemEngine::Checkpoint(dir);
    if (status.ok()) status = images_->Save(files_, dir, flushed_->Load(dir));
    flushed_->Remove(dir);
    return status;
  }

 private:
  const std::shared_ptr<storage::MemDisk> flushed_;
  storage::FileSystem* const files_;
  StoreImages* const images_;
  const std::string dir_;
};

}  // namespace

absl::Status StoreImages::Save(storage::FileSystem* files, const std::string& dir,
                               storage::FamilyMaps maps) {
  images_.push_back(std::move(maps));
  return storage::ReplaceFile(files, dir, kImageFile, absl::StrCat(images_.size() - 1));
}

absl::StatusOr<storage::FamilyMaps> StoreImages::Load(storage::FileSystem* files,
                                                      const std::string& dir) const {
  const absl::StatusOr<std::string> text = files->ReadAll(absl::StrCat(dir, "/", kImageFile));
  if (!text.ok()) return text.status();
  std::size_t number = 0;
  if (!absl::SimpleAtoi(*text, &number) || number >= images_.size()) {
    return absl::DataLossError(dir + ": the store is damaged");
  }
  return images_[number];
}

server::Disk::OpenedEngine ImageDisk::OpenStore(const std::string& dir,
                                                const storage::RocksEngineOptions& options) {
  OpenedEngine engine = Load(dir, options.fence);
  if (!absl::IsDataLoss(engine.status())) return engine;
  absl::Status status = files_->CreateDir(dir);
  if (status.ok()) status = images_->Save(files_, dir, {});
  if (!status.ok()) return status;
  return Load(dir, options.fence);
}

server::Disk::OpenedEngine ImageDisk::OpenStoreReadOnly(const std::string& dir) {
  return Load(dir, nullptr);
}

server::Disk::OpenedEngine ImageDisk::Load(const std::string& dir,
                                           const storage::FlushFence* fence) {
  const absl::StatusOr<storage::FamilyMaps> maps = images_->Load(files_, dir);
  if (absl::IsNotFound(maps.status())) return absl::DataLossError(dir + ": holds no store");
  if (!maps.ok()) return maps.status();
  const auto flushed = std::make_shared<storage::MemDisk>();
  flushed->Save(dir, *maps);
  return std::make_unique<ImageEngine>(flushed, files_, images_, dir, fence);
}

absl::StatusOr<server::DiskSize> ImageDisk::Measure(const std::string& /*path*/) {
  constexpr std::uint64_t kBytes = std::uint64_t{1} << 40U;
  return server::DiskSize{kBytes, kBytes};
}

storage::LogStoreOptions ImageDisk::LogOptions(const std::string& /*dir*/) {
  storage::LogStoreOptions options;
  options.segment_bytes = std::uint64_t{32} << 10U;
  options.zero_ahead_bytes = 1024;
  return options;
}

}  // namespace stele::sim
