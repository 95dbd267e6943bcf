#include "src/features/backup/check_method.h"

#include <sys/stat.h>

#include <filesystem>
#include <system_error>
#include <utility>

#include "src/base/sha256.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/directory_storage.h"
#include "src/features/backup/archive/location.h"

namespace stele::server {
namespace {

bool IsInside(const std::string& path, const std::string& directory) {
  std::error_code error;
  const std::string outer = std::filesystem::weakly_canonical(directory, error).string() + "/";
  return (std::filesystem::weakly_canonical(path, error).string() + "/").starts_with(outer);
}

}  // namespace

absl::StatusOr<stelepb::CheckBackupResponse> CheckBackup(const stelepb::CheckBackupRequest& request,
                                                         const std::string& data_dir,
                                                         std::function<bool()> is_cancelled) {
  stelepb::BackupConfig config;
  if (!config.ParseFromString(request.config())) {
    return absl::InvalidArgumentError("stele: config is not a BackupConfig");
  }
  STELE_TRY(archive::Normalize(&config));
  STELE_TRY_ASSIGN(
      const archive::Location location,
      archive::OpenLocation(
          config, {.attempts = 2, .is_cancelled = std::move(is_cancelled), .data_dir = data_dir}));
  const std::string directory = archive::DirectoryOf(config);
  if (!directory.empty()) {
    if (IsInside(directory, data_dir)) {
      return absl::InvalidArgumentError(directory +
                                        " is inside the data directory; choose another");
    }
    if (request.creates()) ::mkdir(directory.c_str(), 0750);  // the next step reports a failure
  }
  stelepb::CheckBackupResponse response;
  const absl::StatusOr<std::string> marker =
      archive::ReadMarker(location.storage.get(), request.creates());
  if (absl::IsNotFound(marker.status()) && !request.creates()) return response;
  const absl::StatusOr<bool> deletes =
      marker.ok() ? archive::Probe(location.storage.get()) : marker.status();
  // Unavailable would make the client try another member.
  if (!deletes.ok()) return absl::FailedPreconditionError(deletes.status().message());
  response.set_cannot_delete(!*deletes);
  response.set_marker(Sha256Of(*marker));
  if (location.key) response.set_key_id(location.key->id());
  response.set_shares_disk(archive::AreOnOneFileSystem(directory, data_dir));
  return response;
}

}  // namespace stele::server
