#include "src/storage/engine/manifest_guard.h"

#include <filesystem>
#include <memory>
#include <string>

#include "absl/strings/match.h"
#include "rocksdb/file_system.h"
#include "src/storage/engine/table_files.h"

namespace stele::storage {
namespace {

class ManifestGuard final : public rocksdb::FileSystemWrapper {
 public:
  ManifestGuard() : FileSystemWrapper(TableFileEnv()->GetFileSystem()) {}

  const char* Name() const override { return "ManifestGuard"; }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    const std::filesystem::path file(path);
    const std::string name = file.filename();
    if (name.starts_with("MANIFEST-")) {
      std::string current;
      rocksdb::IOStatus read =
          rocksdb::ReadFileToString(target(), file.parent_path() / "CURRENT", &current);
      if (!read.ok() && !read.IsPathNotFound()) return read;
      if (current == name + "\n") return rocksdb::IOStatus::IOError("CURRENT names it", path);
    }
    return target()->DeleteFile(path, options, debug);
  }
};

}  // namespace

rocksdb::Env* ManifestGuardEnv() {
  static rocksdb::Env* const kEnv =
      rocksdb::NewCompositeEnv(std::make_shared<ManifestGuard>()).release();
  return kEnv;
}

bool IsNoSpaceForTable(const rocksdb::Status& status) {
  if (!status.IsNoSpace()) return false;
  // RocksDB's texts have the form "ACTION: PATH: ERROR". The other one is from table_files.cc.
  const std::string text = status.ToString();
  return absl::StrContains(text, ".sst: ") ||
         absl::StrContains(text, "not enough free space for a compaction");
}

}  // namespace stele::storage
