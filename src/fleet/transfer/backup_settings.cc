#include "src/fleet/transfer/backup_settings.h"

#include <cstdlib>
#include <filesystem>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/command/system/files.h"
#include "src/command/system/program.h"
#include "src/fleet/model/secret_key.h"

namespace stele::fleet {
namespace {

std::string Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

bool HasKeysOfProfile(const std::string& file, const std::string& profile) {
  std::set<std::string> keys;
  bool is_in_profile = false;
  for (std::string& line : text::Strings(absl::StrSplit(ContentOf(file), '\n'))) {
    std::erase_if(line, [](unsigned char c) { return absl::ascii_isspace(c); });
    if (line.starts_with('[')) is_in_profile = line == "[" + profile + "]";
    const size_t equals = line.find('=');
    if (is_in_profile && equals < line.size() - 1) keys.insert(line.substr(0, equals));
  }
  return keys.contains("aws_access_key_id") && keys.contains("aws_secret_access_key");
}

}  // namespace

void BackupSettings::Register(cli::FlagSet& flags) {
  flags.Add("backup-url", &url, "Where volumes are backed up: s3://BUCKET/FOLDER or file:///DIR");
  flags.Add("backup-key-file", &key_file, "File with the key that encrypts those backups");
  flags.Add("s3-endpoint", &s3_endpoint, "URL of the S3 server (default: AWS)");
  flags.Add("s3-region", &s3_region, "Region of the bucket");
  flags.Add("s3-credentials-file", &s3_credentials_file,
            "File like ~/.aws/credentials (default: the AWS_ variables)");
  flags.Add("s3-ca-file", &s3_ca_file, "CAs of the S3 server (default: the system's)");
}

absl::Status BackupSettings::Check() const {
  if (url.empty()) return absl::OkStatus();
  if ((!url.starts_with("s3://") && !url.starts_with("file:///")) || url.ends_with("//")) {
    return absl::InvalidArgumentError(
        "--backup-url: expected s3://BUCKET/FOLDER, or file:///DIRECTORY with three slashes");
  }
  if (!key_file.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "--backup-url: needs --backup-key-file; make one with `openssl rand -hex 32`");
}

absl::StatusOr<text::Strings> BackupSettings::Environment() const {
  if (url.empty()) return absl::FailedPreconditionError("the agent lacks --backup-url");
  if (!IsInstalled("restic")) return absl::FailedPreconditionError("restic is not installed");
  STELE_TRY(SecretKey::Read(key_file).status());
  const auto whole = [](const std::string& path) {
    return std::filesystem::absolute(path).string();
  };
  text::Strings variables = {"RESTIC_PASSWORD_FILE=" + whole(key_file)};
  const std::string path(absl::StripSuffix(url.substr(url.find("//") + 2), "/"));
  if (url.starts_with("file:")) {
    if (std::error_code ignored; !std::filesystem::is_directory(path, ignored)) {
      return absl::FailedPreconditionError(path + " does not exist; mount or create it");
    }
    variables.push_back(absl::StrCat("RESTIC_REPOSITORY=", path, kRepositoryFolder));
    return variables;
  }
  // Without keys, restic would ask the cloud's metadata service.
  const std::string profile = Variable("AWS_PROFILE").empty() ? "default" : Variable("AWS_PROFILE");
  if (s3_credentials_file.empty()
          ? Variable("AWS_ACCESS_KEY_ID").empty() || Variable("AWS_SECRET_ACCESS_KEY").empty()
          : !HasKeysOfProfile(s3_credentials_file, profile)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the agent needs an --s3-credentials-file with aws_access_key_id and "
                     "aws_secret_access_key under [",
                     profile, "]; backups of volumes take no role, SSO or credential_process"));
  }
  if (!s3_credentials_file.empty()) {
    variables.insert(variables.end(),
                     {"AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=",
                      "AWS_SHARED_CREDENTIALS_FILE=" + whole(s3_credentials_file)});
  }
  if (!s3_region.empty()) variables.push_back("AWS_DEFAULT_REGION=" + s3_region);
  if (!s3_ca_file.empty()) variables.push_back("SSL_CERT_FILE=" + whole(s3_ca_file));
  const std::string aws =
      s3_region.starts_with("cn-") ? "s3." + s3_region + ".amazonaws.com.cn" : "s3.amazonaws.com";
  const absl::string_view server = absl::StripSuffix(s3_endpoint.empty() ? aws : s3_endpoint, "/");
  variables.push_back(absl::StrCat("RESTIC_REPOSITORY=s3:", server, "/", path, kRepositoryFolder));
  return variables;
}

}  // namespace stele::fleet
