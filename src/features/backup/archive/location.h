// From the URL and the options of a backup to its storage and key.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "proto/archive.pb.h"
#include "src/base/pki/setting_names.h"
#include "src/features/backup/archive/envelope.h"
#include "src/features/backup/archive/object_storage.h"

namespace stele::archive {

inline constexpr char kConfigSetting[] = "backup/config";
inline constexpr const char* kProgressSetting = pki::kBackupProgressSetting;
inline constexpr char kRestoredSetting[] = "backup/restored";
// Exists from before the last upload of `backup disable` until the next `backup enable`, so that an
// archive knows that its cluster went on without it.
inline constexpr char kEndingSetting[] = "backup/ending";

// Whether the text has the scheme of an archive, in any case.
bool IsArchiveUrl(const std::string& text);

// Checks the URL and the endpoint, and gives them their one spelling. Errors never repeat them,
// because they may hold a password. Pure.
absl::Status Normalize(stelepb::BackupConfig* config);

// The directory of a file:// URL, or "". REQUIRES: normalized.
std::string DirectoryOf(const stelepb::BackupConfig& config);

// The URL and the flags with which `stele backup` reaches it, quoted for the shell.
std::string ArgumentsOf(const stelepb::BackupConfig& config);

struct Access {
  int attempts = 1;
  std::function<bool()> is_cancelled = [] { return false; };
  std::string data_dir = {};  // of the member that uploads
  // Listings leave out what cannot be read without thawing it, so that it is uploaded again.
  bool hides_cold_objects = false;
  // This machine's user has named the credentials file, so it may name a program to run.
  bool trusts_credentials_file = false;
  // If set, it is called after `attempts`, and a server that has answered before gets five minutes.
  std::function<void(const absl::Status&)> on_outage = {};
};

// One URL. It holds an archive for each cluster that uses it.
struct Location {
  std::shared_ptr<ObjectStorage> storage;
  std::optional<ArchiveKey> key;
  std::string arguments = {};  // from ArgumentsOf
};

// Reads the key file, and sends no request.
absl::StatusOr<Location> OpenLocation(stelepb::BackupConfig config, const Access& access);

// Returns the random ID in the location's marker, after it has written the marker if `creates` and
// there is none. The marker shows that a mount is present, and that members mean the same place.
absl::StatusOr<std::string> ReadMarker(ObjectStorage* storage, bool creates);

// Writes, reads, lists and removes an object. Returns whether the storage allowed the removal.
absl::StatusOr<bool> Probe(ObjectStorage* storage);

// 16 hexadecimal digits.
std::string RandomId();

}  // namespace stele::archive
