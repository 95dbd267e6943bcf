#include "src/storage/backup/etcd_snapshot_source.h"

#include <rocksdb/env.h>

#include <span>
#include <utility>

#include "src/base/status_macros.h"
#include "src/storage/engine/rocks_engine.h"
#include "src/storage/etcd/export_etcd.h"
#include "src/storage/sha256.h"

namespace stele::storage {
namespace {

// Takes the place of the exporter's file.
struct ExportedPages final : WritableFile {
  absl::Status WriteAt(std::uint64_t offset, std::span<const std::byte> bytes) override {
    (offset == 0 ? first : following)
        .append(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    return absl::OkStatus();
  }
  absl::Status Sync() override { return absl::OkStatus(); }
  absl::Status Truncate(std::uint64_t /*size*/) override { return absl::OkStatus(); }
  absl::Status Allocate(std::uint64_t /*size*/) override { return absl::OkStatus(); }

  std::string first;
  std::string following;
};

// The first pages of a database describe all the others. So one export finds them and the size, and
// a second one is sent.
class EtcdSnapshotSource final : public SnapshotContent {
 public:
  EtcdSnapshotSource(FileSystem* fs, std::string dir) : fs_(fs), dir_(std::move(dir)) {}

  ~EtcdSnapshotSource() override {
    exporter_.reset();
    store_.reset();
    engine_.reset();
    fs_->RemoveTree(dir_).IgnoreError();  // otherwise the next start removes it
  }

  absl::Status Open() {
    RocksEngineOptions options;
    options.block_cache_bytes = std::size_t{8} << 20U;
    options.read_only_env = rocksdb::Env::Default();
    options.open_files_max = 24;  // it reads in order, and clients may have most other files
    STELE_TRY_ASSIGN(engine_, OpenRocksEngine(dir_, options));
    store_ = engine_->Snapshot();
    BeginExport();
    return absl::OkStatus();
  }

  absl::StatusOr<bool> Prepare() override {
    STELE_TRY(exporter_->Step());
    pages_.following.clear();
    if (!exporter_->is_done()) return false;
    measured_ = exporter_->result();
    pages_.following.swap(pages_.first);
    BeginExport();
    return true;
  }

  std::int64_t revision() const override { return measured_.revision; }
  std::uint64_t content_bytes() const override { return measured_.database_bytes; }

  absl::StatusOr<std::string> Read(std::size_t size) override {
    while (pages_.following.size() - offset_ < size && !exporter_->is_done()) {
      pages_.following.erase(0, std::exchange(offset_, 0));
      STELE_TRY(exporter_->Step());
    }
    if (exporter_->is_done() && exporter_->result().database_bytes != content_bytes()) {
      return absl::DataLossError("the checkpoint has changed while it was read");
    }
    std::string bytes = pages_.following.substr(offset_, size);
    offset_ += bytes.size();
    hash_.Add(bytes);
    return bytes;
  }

  std::string Hash() override { return hash_.Finish(); }

 private:
  void BeginExport() {
    exporter_ =
        std::make_unique<EtcdExporter>(*store_, &pages_, EtcdExporter::OwnRecords::kIncluded);
  }

  FileSystem* const fs_;
  const std::string dir_;
  std::unique_ptr<Engine> engine_;
  std::shared_ptr<const EngineSnapshot> store_;
  ExportedPages pages_;
  std::size_t offset_ = 0;  // of the first unread byte in pages_.following
  std::unique_ptr<EtcdExporter> exporter_;
  EtcdExport measured_;
  Sha256 hash_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<SnapshotContent>> OpenEtcdSnapshotSource(FileSystem* fs,
                                                                        std::string dir) {
  auto source = std::make_unique<EtcdSnapshotSource>(fs, std::move(dir));
  STELE_TRY(source->Open());
  return source;
}

}  // namespace stele::storage
