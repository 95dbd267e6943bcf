// Replaces a file as a whole, so that readers and a crash see the old content or the new. All
// functions return false with errno set, because each caller has its own words for the error.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>

namespace stele {

struct FileOptions {
  struct Owner {
    uid_t user = 0;
    gid_t group = 0;
  };
  mode_t mode = 0600;
  std::optional<Owner> owner = {};
  bool syncs = true;             // false: a crash may leave the file empty
  std::string access_from = {};  // a file whose ACL and SELinux label the new one gets
};

bool ReplaceWholeFile(const std::string& path, std::string_view content,
                      const FileOptions& options = {});

// The steps of it. The draft's path has XXXXXX before its last `suffix_size` bytes, and that is
// replaced; a failure leaves no draft.
bool WriteDraft(std::string* draft, std::string_view content, const FileOptions& options,
                std::size_t suffix_size = 0);
// For a draft that the caller has created, with mode 0600.
bool FillDraft(int fd, std::string_view content, const FileOptions& options);
bool SyncParent(const std::string& path);

// Succeeds without fchown if the file has this owner, because a service's sandbox may forbid it.
bool EnsureOwner(int fd, FileOptions::Owner owner);

}  // namespace stele
