#include "src/features/backup/archive/location.h"

#include <algorithm>
#include <filesystem>
#include <random>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "src/base/pki/client_files.h"
#include "src/base/status_macros.h"
#include "src/features/backup/archive/directory_storage.h"
#include "src/features/backup/archive/s3_credentials.h"
#include "src/features/backup/archive/s3_storage.h"

namespace stele::archive {
namespace {

constexpr absl::string_view kFileScheme = "file://";
constexpr absl::string_view kS3Scheme = "s3://";

bool IsMadeOf(const std::string& text, std::string_view others) {
  return std::ranges::all_of(text, [others](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           others.find(c) != std::string_view::npos;
  });
}

absl::Status NormalizeS3(stelepb::BackupConfig* config) {
  const std::vector<std::string> parts =
      absl::StrSplit(config->url().substr(kS3Scheme.size()), '/', absl::SkipEmpty());
  if (parts.empty() || !IsMadeOf(parts[0], "-._") || absl::StrContains(config->url(), '?') ||
      std::ranges::contains(parts, "..") || std::ranges::contains(parts, ".")) {
    return absl::InvalidArgumentError(
        "expected s3://BUCKET/FOLDER; give the server with --s3-endpoint, and the keys with "
        "--s3-credentials-file");
  }
  config->set_url(absl::StrCat(kS3Scheme, absl::StrJoin(parts, "/")));
  if (!IsMadeOf(config->s3_region(), "-_")) {
    return absl::InvalidArgumentError("--s3-region: expected a name such as eu-west-1");
  }
  if (!IsMadeOf(config->s3_encryption(), "-_:/")) {
    return absl::InvalidArgumentError(
        "--s3-encryption: expected AES256, aws:kms or the ID of a KMS key");
  }
  std::string endpoint = absl::AsciiStrToLower(absl::StripAsciiWhitespace(config->s3_endpoint()));
  if (endpoint.empty()) return absl::OkStatus();
  if (!absl::StrContains(endpoint, "://")) endpoint.insert(0, "https://");
  while (endpoint.ends_with('/')) endpoint.pop_back();
  const bool is_http = endpoint.starts_with("http://") || endpoint.starts_with("https://");
  if (!is_http || !IsMadeOf(endpoint.substr(endpoint.find("://") + 3), "-._:[]")) {
    return absl::InvalidArgumentError(
        "--s3-endpoint: expected https://HOST[:PORT], without a user, a bucket or a path");
  }
  config->set_s3_endpoint(endpoint);
  return absl::OkStatus();
}

absl::Status NormalizeDirectory(stelepb::BackupConfig* config) {
  const std::string& url = config->url();
  const std::filesystem::path path =
      absl::StartsWithIgnoreCase(url, kFileScheme) ? url.substr(kFileScheme.size()) : url;
  std::string directory = path.lexically_normal();
  while (directory.ends_with('/')) directory.pop_back();
  if (!directory.starts_with('/')) {
    return absl::InvalidArgumentError(
        "expected s3://BUCKET/FOLDER, or file:///DIRECTORY with three slashes");
  }
  config->set_url(absl::StrCat(kFileScheme, directory));
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<ObjectStorage>> OpenStorage(stelepb::BackupConfig config,
                                                           const Access& access) {
  if (const std::string directory = DirectoryOf(config); !directory.empty()) {
    return OpenDirectoryStorage(directory, access.data_dir);
  }
  const std::string path = config.url().substr(kS3Scheme.size()) + "/";
  S3Options s3;
  S3Profile profile = ReadS3Profile(config.s3_credentials_file());
  s3.is_region_guessed = config.s3_region().empty() && !profile["region"].empty();
  if (s3.is_region_guessed) config.set_s3_region(profile["region"]);
  if (config.s3_endpoint().empty()) config.set_s3_endpoint(profile["endpoint_url"]);
  if (!NormalizeS3(&config).ok()) {
    return absl::InvalidArgumentError("the AWS profile has an invalid region or endpoint_url");
  }
  s3.bucket = path.substr(0, path.find('/'));
  s3.prefix = path.substr(s3.bucket.size() + 1);
  s3.endpoint = config.s3_endpoint();
  s3.region = config.s3_region().empty() ? kDefaultRegion : config.s3_region();
  s3.credentials_file = config.s3_credentials_file();
  s3.ca_file = config.s3_ca_file().empty() ? Environment("AWS_CA_BUNDLE") : config.s3_ca_file();
  s3.encryption = config.s3_encryption();
  s3.is_virtual_hosted = config.s3_virtual_hosted();
  s3.uses_instance_role = config.s3_instance_role();
  s3.trusts_credentials_file = access.trusts_credentials_file;
  s3.hides_cold_objects = access.hides_cold_objects;
  s3.on_outage = access.on_outage;
  s3.attempts = access.attempts;
  s3.is_cancelled = access.is_cancelled;
  return OpenS3Storage(std::move(s3));
}

}  // namespace

bool IsArchiveUrl(const std::string& text) {
  return absl::StartsWithIgnoreCase(text, kFileScheme) ||
         absl::StartsWithIgnoreCase(text, kS3Scheme);
}

absl::Status Normalize(stelepb::BackupConfig* config) {
  absl::StripAsciiWhitespace(config->mutable_url());
  const std::string& url = config->url();
  if (std::ranges::any_of(url, [](unsigned char c) { return c < ' '; })) {
    return absl::InvalidArgumentError("the URL has a control character");
  }
  absl::Status status =
      absl::StartsWithIgnoreCase(url, kS3Scheme) ? NormalizeS3(config) : NormalizeDirectory(config);
  // The next call would strip the space, and so name another folder.
  if (status.ok() && config->url().ends_with(' ')) {
    return absl::InvalidArgumentError("the name of the URL's folder ends with a space; remove it");
  }
  return status;
}

std::string DirectoryOf(const stelepb::BackupConfig& config) {
  return absl::StartsWith(config.url(), kFileScheme) ? config.url().substr(kFileScheme.size()) : "";
}

std::string ArgumentsOf(const stelepb::BackupConfig& config) {
  std::string words = pki::ShellWord(config.url());
  const auto add = [&words](const char* flag, const std::string& value) {
    if (!value.empty()) absl::StrAppend(&words, " --", flag, " ", pki::ShellWord(value));
  };
  add("s3-endpoint", config.s3_endpoint());
  add("s3-region", config.s3_region());
  add("s3-credentials-file", config.s3_credentials_file());
  add("s3-ca-file", config.s3_ca_file());
  add("key-file", config.key_file());
  return absl::StrCat(words, config.s3_virtual_hosted() ? " --s3-virtual-hosted" : "",
                      config.s3_instance_role() ? " --s3-instance-role" : "");
}

absl::StatusOr<Location> OpenLocation(stelepb::BackupConfig config, const Access& access) {
  STELE_TRY(Normalize(&config));
  Location location;
  location.arguments = ArgumentsOf(config);
  if (!config.key_file().empty()) {
    STELE_TRY_ASSIGN(ArchiveKey key, ArchiveKey::Read(config.key_file()));
    location.key = std::move(key);
  }
  if (!config.key_id().empty() && (!location.key || location.key->id() != config.key_id())) {
    return absl::FailedPreconditionError(
        absl::StrCat(config.key_file(),
                     " does not hold the key with which the backup was enabled; put that key "
                     "back, or run `stele backup enable URL` to begin a new archive"));
  }
  STELE_TRY_ASSIGN(std::unique_ptr<ObjectStorage> storage, OpenStorage(config, access));
  location.storage = std::move(storage);
  return location;
}

absl::StatusOr<std::string> ReadMarker(ObjectStorage* storage, bool creates) {
  absl::StatusOr<std::string> marker = storage->Get(kMarkerName);
  if (!absl::IsNotFound(marker.status())) return marker;
  if (!creates) return absl::NotFoundError(kMarkerMissing);
  marker = RandomId() + "\n";
  STELE_TRY(storage->Put(kMarkerName, *marker));
  return marker;
}

absl::StatusOr<bool> Probe(ObjectStorage* storage) {
  const std::string name = "probe-" + RandomId() + "/probe";
  STELE_TRY(storage->Put(name, name));
  const absl::StatusOr<std::string> content = storage->Get(name);
  const absl::StatusOr<std::vector<std::string>> listed = storage->List(name);
  absl::Status status = content.status();
  status.Update(listed.status());
  const absl::Status removed = storage->Remove(name);
  if (absl::IsUnavailable(removed)) status.Update(removed);
  if (!status.ok()) return status;
  if (*content == name && listed->size() == 1) return removed.ok();
  return absl::FailedPreconditionError("the storage does not return an object that it accepted");
}

std::string RandomId() {
  std::random_device random;
  return absl::StrFormat("%08x%08x", random(), random());
}

}  // namespace stele::archive
