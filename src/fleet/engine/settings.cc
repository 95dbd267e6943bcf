#include "src/fleet/engine/settings.h"

#include "absl/strings/str_cat.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/secret_key.h"
#include "src/fleet/model/text.h"

namespace stele::fleet {

int64_t EngineSettings::log_bytes() const { return ParseMemory(log_size).value_or(0); }

void EngineSettings::Register(cli::FlagSet& flags) {
  flags.Add("allow-volume", &allowed_volumes,
            "Let jobs use this external volume, or give it a driver: NAME or any; may be repeated");
  flags.Add("auth-file", &auth_file,
            "Registry logins, as `docker login` or `podman login` writes them");
  flags.Add("secret-key", &secret_key_file, "File with the key that decrypts the secrets of jobs");
  flags.Add("log-size", &log_size, "Most output that the engine keeps of a container; 0: no limit");
  flags.AddDuration("keep-images", &keep_images,
                    "Remove a pulled or pushed image when it was unused this long; 0: never");
}

absl::Status EngineSettings::Resolve(Host& host) const {
  host.reads_format = kRecordFormat;
  host.runs_releases = true;
  host.allows.volumes = allowed_volumes;
  const absl::StatusOr<int64_t> bytes = ParseMemory(log_size);
  if (!bytes.ok() || (*bytes != 0 && *bytes < (1 << 20))) {
    return absl::InvalidArgumentError(
        absl::StrCat("--log-size: ", Quoted(log_size), " must be 0, or a size of at least 1m"));
  }
  if (secret_key_file.empty()) return absl::OkStatus();
  const absl::StatusOr<SecretKey> key = SecretKey::Read(secret_key_file);
  if (key.ok()) host.key_id = key->id();
  return key.status();
}

}  // namespace stele::fleet
