// A file that is replaced as a whole, so that readers and a crash see the old content or the new.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"

namespace stele::delivery {

class OutputFile {
 public:
  // Follows a symbolic link. The directory must exist. Without `mode`, a file keeps its own, and a
  // new one gets 0600, because it may hold secrets. A file keeps its owner and its ACL.
  // With `is_in_place`, and if it is a mount point, it is overwritten, which is not atomic.
  static absl::StatusOr<OutputFile> At(const std::string& path, std::optional<mode_t> mode,
                                       bool is_in_place);

  const std::filesystem::path& path() const { return path_; }
  // Absolute, with its links.
  const std::filesystem::path& given_path() const { return given_.path; }
  // The file that the given path leads to now.
  absl::StatusOr<OutputFile> Resolve() const { return At(given_.path, mode_, given_.is_in_place); }

  // Whether the file has this content, and the mode.
  bool Holds(const std::string& content) const;

  // Writes and syncs a hidden file in the same directory, and returns its path. The caller removes
  // or installs it. Only a check needs the extension, which a pattern such as *.yml may match.
  absl::StatusOr<std::filesystem::path> Stage(const std::string& content,
                                              bool keeps_extension = false) const;
  absl::Status Install(const std::filesystem::path& staged, const std::string& content) const;

  // For content that is installed before it is checked. The copy outlives a crash. RestorePrevious
  // does nothing without one, and removes a file that did not exist.
  absl::Status SavePrevious() const;
  absl::Status RestorePrevious() const;
  void DropPrevious() const;

  // A hidden file beside it records that its reader has yet to be reloaded. That outlives a crash
  // between the two steps. A file that is overwritten may outlive its hidden files, as a mount
  // outlives a container, so its reload is also due unless one of its content is on record.
  absl::Status MarkReloadDue() const;
  bool IsReloadDue() const;
  void ClearReloadDue() const;

 private:
  struct Given {
    std::filesystem::path path;
    bool is_in_place = false;
  };

  OutputFile(Given given, std::filesystem::path path, std::optional<mode_t> mode, bool is_in_place)
      : given_(std::move(given)), path_(std::move(path)), mode_(mode), is_in_place_(is_in_place) {}

  absl::Status Overwrite(const std::string& content) const;
  // Beside the file. For a file that is overwritten in a read-only directory, in $TMPDIR.
  std::filesystem::path Hidden(const std::string& suffix) const;

  Given given_;
  std::filesystem::path path_;
  std::optional<mode_t> mode_;
  bool is_in_place_;
};

}  // namespace stele::delivery
