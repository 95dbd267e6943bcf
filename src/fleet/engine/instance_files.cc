#include "src/fleet/engine/instance_files.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/fleet/engine/file_tree.h"
#include "src/fleet/engine/seeding.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/secret_key.h"

namespace stele::fleet {
namespace {

namespace fs = std::filesystem;

constexpr size_t kKeptOutputs = 50;

File PrivateFile() { return {.path = {}, .data = {}, .mode = 0600}; }

bool HasSecret(const FileSet& set) {
  return std::ranges::any_of(set.files, [](const File& file) { return !file.key_id.empty(); });
}

}  // namespace

InstanceFiles::InstanceFiles(fs::path state_directory, std::string secret_key_file)
    : state_(std::move(state_directory)), secret_key_file_(std::move(secret_key_file)) {}

absl::StatusOr<fs::path> InstanceFiles::MemoryDirectory() const {
  for (const char* top : {"/run", "/dev/shm"}) {
    struct statfs about = {};
    if (statfs(top, &about) != 0 || about.f_type != TMPFS_MAGIC) continue;
    const fs::path path = fs::path(top) / ("stele-secrets-" + ShortHash(state_.string()));
    if (FileTree::Open(path).ok()) return path;
  }
  return absl::FailedPreconditionError("secrets need a writable tmpfs at /run or /dev/shm");
}

absl::StatusOr<std::string> InstanceFiles::ContentOf(const File& file,
                                                     const Assignment& assignment) const {
  std::string bytes;
  if (!absl::Base64Unescape(file.data, &bytes)) {
    return absl::InvalidArgumentError("the data of a file is not Base64");
  }
  if (file.key_id.empty()) return bytes;
  if (secret_key_file_.empty()) {
    return absl::FailedPreconditionError("the agent lacks --secret-key");
  }
  STELE_TRY_ASSIGN(const SecretKey key, SecretKey::Read(secret_key_file_));
  return key.Decrypt(bytes, assignment.job);
}

// The set appears whole or not at all, and is then never written again.
absl::Status InstanceFiles::WriteSet(const FileSet& set, const Assignment& assignment,
                                     const fs::path& path) const {
  std::error_code error;
  if (fs::exists(path, error)) return absl::OkStatus();
  absl::Status status = FileTree::Open(path.parent_path().parent_path()).status();
  const absl::StatusOr<FileTree> tree = FileTree::Open(path.parent_path());
  status.Update(tree.status());
  if (!status.ok()) return status;
  const std::string draft = "draft";
  fs::remove_all(path.parent_path() / draft, error);
  if (set.files.empty()) status = tree->MakeDirectory(draft);
  for (const File& file : set.files) {
    const absl::StatusOr<std::string> content = ContentOf(file, assignment);
    status.Update(content.ok() ? tree->Write(Below(draft, file.path), *content, file)
                               : content.status());
  }
  for (const File& directory : set.directories) {
    status.Update(tree->SetDirectoryAccess(Below(draft, directory.path), directory));
  }
  if (status.ok()) fs::rename(path.parent_path() / draft, path, error);
  return status.ok() && error ? absl::UnknownError(error.message()) : status;
}

absl::Status InstanceFiles::Seed(const FileSet* set, const Assignment& assignment,
                                 const std::string& name) const {
  const std::scoped_lock lock(mutex_);
  STELE_TRY_ASSIGN(const FileTree tree, FileTree::Open(state_ / "data"));
  FileSet plain = set == nullptr ? FileSet() : *set;
  for (File& file : plain.files) {
    STELE_TRY_ASSIGN(file.data, ContentOf(file, assignment));
  }
  return SeedVolume(tree, name, plain);
}

absl::StatusOr<StringMap> InstanceFiles::Prepare(const Assignment& assignment) const {
  const ContainerSpec& spec = assignment.container;
  StringMap paths;
  for (const Mount& mount : spec.mounts) {
    if (mount.type != Mount::Type::kBind || mount.volume.empty()) continue;
    STELE_TRY(Seed(FilesAt(spec, mount.target), assignment, mount.volume));
    paths[mount.target] = state_ / "data" / mount.volume;
  }
  for (size_t i = 0; i < spec.files.size(); ++i) {
    const FileSet& set = spec.files[i];
    if (paths.contains(set.target)) continue;
    STELE_TRY_ASSIGN(const fs::path top, HasSecret(set) ? MemoryDirectory() : state_ / "files");
    paths[set.target] = top / assignment.id / absl::StrCat(i);
    STELE_TRY(WriteSet(set, assignment, paths[set.target]));
  }
  return paths;
}

void InstanceFiles::Remove(const std::string& instance) const {
  if (instance.empty() || instance.find_first_of("./") != std::string::npos) return;
  std::error_code ignored;
  fs::remove_all(state_ / "files" / instance, ignored);
  if (secret_key_file_.empty()) return;
  if (const auto memory = MemoryDirectory(); memory.ok()) {
    fs::remove_all(*memory / instance, ignored);
  }
}

Strings InstanceFiles::StandIns() const {
  Strings names;
  std::error_code ignored;
  for (const fs::directory_entry& entry : fs::directory_iterator(state_ / "data", ignored)) {
    const std::string name = entry.path().filename();
    if (name.find('~') == std::string::npos) names.push_back(name);
  }
  return names;
}

absl::Status InstanceFiles::RemoveStandIn(const std::string& name) const {
  const std::scoped_lock lock(mutex_);
  if (!std::ranges::contains(StandIns(), name)) return absl::OkStatus();
  std::error_code error;
  fs::remove(state_ / "data" / (name + kSentSuffix), error);
  if (!error) fs::remove_all(state_ / "data" / (name + kRemovedSuffix), error);
  if (!error) fs::remove_all(state_ / "data" / name, error);
  return error ? absl::UnknownError(error.message()) : absl::OkStatus();
}

void InstanceFiles::SaveOutput(const std::string& instance, const std::string& output) const {
  const std::scoped_lock lock(mutex_);
  const absl::StatusOr<FileTree> tree = FileTree::Open(state_ / "output");
  if (!tree.ok() || !tree->Write(instance, output, PrivateFile()).ok()) return;
  std::error_code ignored;
  std::vector<std::pair<fs::file_time_type, fs::path>> saved;
  for (const fs::directory_entry& entry : fs::directory_iterator(state_ / "output", ignored)) {
    saved.emplace_back(entry.last_write_time(ignored), entry.path());
  }
  std::ranges::sort(saved, std::greater<>());
  for (size_t i = kKeptOutputs; i < saved.size(); ++i) fs::remove(saved[i].second, ignored);
}

std::optional<std::string> InstanceFiles::SavedOutput(const std::string& instance) const {
  const absl::StatusOr<FileTree> tree = FileTree::Open(state_ / "output");
  return tree.ok() ? tree->Read(instance) : std::nullopt;
}

}  // namespace stele::fleet
