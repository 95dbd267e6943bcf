#include "src/fleet/engine/seeding.h"

#include <sys/xattr.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/command/system/log.h"
#include "src/fleet/model/data.h"
#include "src/fleet/model/json_record.h"

namespace stele::fleet {
namespace {

// `PLACE,SHA-256,ACCESS`. PLACE is a hash of the volume and the path, so that a file which was
// copied to another place counts as data there.
constexpr char kSentAttribute[] = "user.stele.sent";

void RecoverEntry(const std::string& place, const std::string& name, const std::string& path,
                  StringMap& sent) {
  std::array<char, 256> value = {};
  lgetxattr(Below(place, path).c_str(), kSentAttribute, value.data(), value.size() - 1);
  const Strings parts = absl::StrSplit(value.data(), ',');
  if (parts.size() != 3 || parts[0] != ShortHash(Below(name, path))) return;
  sent[path] = parts[1];
  sent["/f/" + path] = parts[2];
}

std::string AccessText(const std::optional<File>& file) {
  return file ? absl::StrCat(file->mode, " ", file->uid, ":", file->gid) : "";
}

StringMap ParseSentList(const std::string& text) {
  StringMap sent;
  FromJson(Json::parse(text, nullptr, /*allow_exceptions=*/false), sent);
  return sent;
}

std::string KeptFileWarning(const std::string& path) {
  return path +
         " differs from the project's file and counts as data, so apply does not update it; to get "
         "the project's, delete it in the container and restart the job";
}

class Seeder {
 public:
  Seeder(const FileTree& tree, std::string name, StringMap& sent)
      : tree_(tree), name_(std::move(name)), sent_(sent) {}

  absl::Status RemoveUnsent(const FileSet& set) {
    Strings directories;
    for (const auto& [key, value] : StringMap(sent_)) {
      if (key.starts_with("/d/") && key != "/d/") directories.push_back(key.substr(3));
      if (key.empty() || key.starts_with('/') ||
          std::ranges::contains(set.files, key, &File::path)) {
        continue;
      }
      if (IsAsSent(key)) {
        STELE_TRY(tree_.Rename(Below(name_, key), absl::StrCat(name_, kRemovedSuffix, "/",
                                                               ShortHash(key + value), "/", key)));
      }
      sent_.erase(key);
      sent_.erase("/f/" + key);
    }
    if (set.directories.empty()) return absl::OkStatus();  // release 0.3.0 sent none
    std::ranges::reverse(directories);
    for (const std::string& path : directories) {
      if (std::ranges::contains(set.directories, path, &File::path)) continue;
      tree_.RemoveDirectory(Below(name_, path));
      sent_.erase("/d/" + path);
    }
    return absl::OkStatus();
  }

  absl::Status AddDirectory(const File& directory) {
    const std::string path = Below(name_, directory.path);
    const std::string key = "/d/" + directory.path;
    const std::string present = AccessText(tree_.AccessOf(path));
    const bool is_as_made = present == AccessText(File{"", "", 0755}) && !tree_.Read(path);
    const bool is_untouched =
        sent_.contains(key) ? present == sent_[key] : is_as_made || !tree_.Has(path);
    if (!is_untouched) return absl::OkStatus();
    absl::Status status = tree_.SetDirectoryAccess(path, directory);
    if (status.ok()) sent_[key] = AccessText(tree_.AccessOf(path));
    return status;
  }

  absl::Status AddFile(const File& file) {
    const std::string path = Below(name_, file.path);
    const std::string key = "/f/" + file.path;
    const bool is_same = tree_.Read(path) == file.data;
    const bool is_untouched = sent_.contains(file.path) ? IsAsSent(file.path) : !tree_.Has(path);
    const bool has_new_access = sent_.contains(key) && sent_[key] != AccessText(file) &&
                                sent_[key] == AccessText(tree_.AccessOf(path));
    if (is_untouched && (!is_same || has_new_access)) STELE_TRY(tree_.Write(path, file.data, file));
    if (is_untouched || is_same) {
      sent_[file.path] = Sha256Hex(file.data);
      sent_[key] = AccessText(file);
      tree_.SetAttribute(path, kSentAttribute,
                         absl::StrCat(ShortHash(path), ",", sent_[file.path], ",", sent_[key]));
    } else if (!sent_.contains(file.path)) {
      LogWarning(KeptFileWarning(path));
    }
    return absl::OkStatus();
  }

 private:
  bool IsAsSent(const std::string& path) const {
    const std::optional<std::string> present = tree_.Read(Below(name_, path));
    return present && Sha256Hex(*present) == sent_.at(path);
  }

  const FileTree& tree_;
  const std::string name_;
  StringMap& sent_;
};

}  // namespace

std::string Below(const std::string& top, const std::string& path) {
  return path.empty() ? top : absl::StrCat(top, "/", path);
}

absl::Status SeedVolume(const FileTree& tree, const std::string& name, const FileSet& set) {
  // The deployer lacks the path, as in a fresh checkout. That does not mean that it was emptied.
  if (set.files.empty() && set.directories.empty()) {
    return tree.Has(name) ? absl::OkStatus() : tree.MakeDirectory(name);
  }
  StringMap sent = ParseSentList(tree.Read(name + kSentSuffix).value_or("{}"));
  const StringMap before = sent;
  Seeder seeder(tree, name, sent);
  absl::Status status = seeder.RemoveUnsent(set);
  for (const File& directory : set.directories) status.Update(seeder.AddDirectory(directory));
  for (const File& file : set.files) status.Update(seeder.AddFile(file));
  if (sent == before) return status;
  status.Update(tree.Write(name + kSentSuffix, JsonText(ToJson(sent)), {"", "", 0600}));
  return status;
}

absl::Status RecoverSentList(const std::filesystem::path& place, const std::string& name) {
  const std::string list = place.string() + kSentSuffix;
  std::error_code error;
  if (std::filesystem::exists(list, error)) return absl::OkStatus();
  StringMap sent;
  RecoverEntry(place, name, "", sent);
  for (std::filesystem::recursive_directory_iterator next(place, error), end; !error && next != end;
       next.increment(error)) {
    RecoverEntry(place, name, next->path().lexically_relative(place), sent);
  }
  return sent.empty() ? absl::OkStatus() : WriteDurably(list, JsonText(ToJson(sent)));
}

Strings KeptFileWarnings(const std::filesystem::path& place, const std::filesystem::path& copy) {
  const absl::StatusOr<FileTree> tree = FileTree::Open(copy.parent_path());
  if (!tree.ok()) return {};
  const StringMap recovered = ParseSentList(ContentOf(copy.string() + kSentSuffix));
  Strings warnings;
  for (const auto& [path, hash] : ParseSentList(ContentOf(place.string() + kSentSuffix))) {
    if (path.starts_with('/') || recovered.contains(path)) continue;
    const std::optional<std::string> content = tree->Read(Below(copy.filename(), path));
    if (content && Sha256Hex(*content) != hash) {
      warnings.push_back(KeptFileWarning(Below(place.filename(), path)));
    }
  }
  return warnings;
}

}  // namespace stele::fleet
