#include "src/features/backup/archive/s3_credentials.h"

#include <algorithm>
#include <cstdlib>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/text/text_file.h"

namespace stele::archive {
namespace {

using Profiles = std::map<std::string, S3Profile>;

std::string ValueOf(absl::string_view text) {
  text = absl::StripAsciiWhitespace(text.substr(0, std::min(text.find(" #"), text.find(" ;"))));
  const bool is_quoted =
      text.size() >= 2 && text.front() == text.back() && (text[0] == '"' || text[0] == '\'');
  return std::string(is_quoted ? text.substr(1, text.size() - 2) : text);
}

Profiles ParseProfiles(const std::string& text) {
  Profiles profiles;
  std::string section = "default";
  for (absl::string_view line : absl::StrSplit(text, '\n')) {
    line = absl::StripAsciiWhitespace(line);
    if (absl::ConsumePrefix(&line, "[")) {
      section = ValueOf(absl::StripPrefix(line.substr(0, line.find(']')), "profile "));
      continue;
    }
    absl::ConsumePrefix(&line, "export ");
    const std::size_t separator = line.find_first_of("=:");
    if (separator == absl::string_view::npos) continue;
    const std::string name = absl::AsciiStrToLower(ValueOf(line.substr(0, separator)));
    const std::string value = ValueOf(line.substr(separator + 1));
    if (name == "credential_process") {  // the shell needs its quotes
      profiles[section][name] = std::string(absl::StripAsciiWhitespace(line.substr(separator + 1)));
    } else if (!name.starts_with('#') && !name.starts_with(';')) {
      profiles[section][name] = value;
    }
  }
  return profiles;
}

std::string AwsFile(const char* variable, const char* name) {
  const std::string path = Environment(variable);
  return path.empty() ? absl::StrCat(Environment("HOME"), "/.aws/", name) : path;
}

absl::StatusOr<S3Credentials> From(const std::string& source, absl::StatusOr<S3Credentials> found) {
  if (found.ok()) return found;
  return absl::FailedPreconditionError(
      absl::StrCat("S3 credentials: ", source, " ", found.status().message()));
}

}  // namespace

absl::StatusOr<S3Credentials> CheckS3Credentials(S3Credentials found) {
  if (found.access_key.empty() || found.secret_key.empty()) {
    return absl::InvalidArgumentError("needs aws_access_key_id and aws_secret_access_key");
  }
  const auto is_plain = [](unsigned char c) { return c > ' ' && c < 0x7f; };
  if (!std::ranges::all_of(found.access_key + found.secret_key + found.session_token, is_plain)) {
    return absl::InvalidArgumentError("has a space or a character that is not ASCII in a key");
  }
  return found;
}

absl::StatusOr<S3Credentials> KeysIn(S3Profile profile) {
  return CheckS3Credentials({profile["aws_access_key_id"], profile["aws_secret_access_key"],
                             profile["aws_session_token"]});
}

std::string AwsEndpoint(const std::string& service, const std::string& region) {
  return absl::StrCat("https://", service, ".", region, ".amazonaws.com",
                      region.starts_with("cn-") ? ".cn" : "");
}

S3Profile ReadS3Profile(const std::string& path) {
  return ReadS3Profile(path, Environment("AWS_PROFILE"));
}

S3Profile ReadS3Profile(const std::string& path, const std::string& name) {
  const auto read = [&](const std::string& file) {
    Profiles profiles = ParseProfiles(text::ReadTextFile(file).value_or(""));
    if (profiles.size() == 1 && name.empty() && !path.empty()) return profiles.begin()->second;
    return profiles[name.empty() ? "default" : name];
  };
  if (!path.empty()) return read(path);
  S3Profile profile = read(AwsFile("AWS_SHARED_CREDENTIALS_FILE", "credentials"));
  profile.merge(read(AwsFile("AWS_CONFIG_FILE", "config")));
  return profile;
}

absl::StatusOr<S3Credentials> ParseS3Credentials(const std::string& text,
                                                 const std::string& profile) {
  Profiles profiles = ParseProfiles(text);
  std::erase_if(profiles,
                [](const auto& each) { return !each.second.contains("aws_access_key_id"); });
  const std::string name = profile.empty() ? "default" : profile;
  if (profiles.size() == 1 && profile.empty()) return KeysIn(profiles.begin()->second);
  if (profiles.empty() || profiles.contains(name)) return KeysIn(profiles[name]);
  return absl::InvalidArgumentError(
      absl::StrCat("has no profile [", name, "]; set AWS_PROFILE to another"));
}

absl::StatusOr<S3Credentials> ReadS3Credentials(const std::string& path) {
  if (path.empty() && !Environment("AWS_ACCESS_KEY_ID").empty()) {
    return From("the environment",
                CheckS3Credentials({ValueOf(Environment("AWS_ACCESS_KEY_ID")),
                                    ValueOf(Environment("AWS_SECRET_ACCESS_KEY")),
                                    ValueOf(Environment("AWS_SESSION_TOKEN"))}));
  }
  std::string file = path.empty() ? Environment("AWS_SHARED_CREDENTIALS_FILE") : path;
  const bool is_default = file.empty();
  if (is_default) file = Environment("HOME") + "/.aws/credentials";
  const absl::StatusOr<std::string> content = text::ReadTextFile(file);
  if (is_default && !content.ok()) {
    return absl::FailedPreconditionError(
        "no S3 credentials were found; name a file with --s3-credentials-file, set "
        "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give --s3-instance-role");
  }
  if (!content.ok()) return From(file, content.status());
  return From(file, ParseS3Credentials(*content, Environment("AWS_PROFILE")));
}

std::string Environment(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets it
  return value == nullptr ? "" : value;
}

}  // namespace stele::archive
