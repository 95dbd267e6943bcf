#include "src/features/backup/archive/credential_source.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "google/protobuf/struct.pb.h"
#include "google/protobuf/util/json_util.h"
#include "src/base/curl/client.h"
#include "src/base/descriptor.h"
#include "src/base/monotonic_time.h"
#include "src/base/prefix.h"
#include "src/base/spawn.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"
#include "src/features/backup/archive/s3_listing.h"
#include "src/features/backup/archive/s3_signature.h"

namespace stele::archive {
namespace {

constexpr std::size_t kCredentialBytesMax = std::size_t{64} << 10U;
constexpr absl::Duration kSourceTimeout = absl::Seconds(15);

using Text = absl::StatusOr<std::string>;

struct TemporaryKeys {
  S3Credentials keys;
  std::string expiration;
};

struct SourceRequest {
  std::string url;
  std::vector<std::string> headers = {};
  const char* method = "GET";
  std::string form = {};
  bool is_local = true;  // a proxy must not see it
};

std::string FirstOf(std::initializer_list<std::string> texts) {
  const auto* const found = std::ranges::find_if_not(texts, &std::string::empty);
  return found == texts.end() ? "" : *found;
}

// For a header or a URL.
Text OneLine(Text text) {
  if (!text.ok()) return text;
  absl::StripAsciiWhitespace(&*text);
  if (std::ranges::all_of(*text, absl::ascii_isprint)) return text;
  return absl::FailedPreconditionError("a token has more than one line");
}

Text ReadToken(const std::string& path) {
  Text token = OneLine(text::ReadTextFile(path));
  return token.ok()
             ? token
             : absl::FailedPreconditionError(absl::StrCat(path, " ", token.status().message()));
}

Text AskSource(const S3Options& options, const SourceRequest& request) {
  STELE_TRY_ASSIGN(const auto client, curl::Client::Create());
  client->Set(CURLOPT_CUSTOMREQUEST, request.method);
  if (!request.form.empty()) client->Set(CURLOPT_POSTFIELDS, request.form.c_str());
  if (request.is_local) client->Set(CURLOPT_NOPROXY, "*");
  std::string body;
  const absl::Time deadline = server::MonotonicNow() + kSourceTimeout;
  const curl::Outcome outcome = client->Perform(
      {.url = request.url,
       .headers = request.headers,
       .ca_file = Environment("AWS_CA_BUNDLE"),
       .on_data =
           [&body](std::string_view bytes) {
             return body.append(bytes).size() <= kCredentialBytesMax;
           },
       .on_tick = [&] { return !options.is_cancelled() && server::MonotonicNow() < deadline; }});
  if (outcome.code == CURLE_ABORTED_BY_CALLBACK) return absl::UnavailableError("no response");
  if (outcome.code != CURLE_OK) return absl::UnavailableError(outcome.detail);
  if (outcome.http_status == 200) return body;
  const std::string text = absl::StrCat("HTTP ", outcome.http_status, " ",
                                        XmlText(body, "/ErrorResponse/Error/Code").substr(0, 64));
  return outcome.http_status >= 429 ? absl::UnavailableError(text)
                                    : absl::FailedPreconditionError(text);
}

absl::StatusOr<TemporaryKeys> KeysOfJson(const Text& json) {
  if (!json.ok()) return json.status();
  google::protobuf::Struct parsed;
  if (!google::protobuf::util::JsonStringToMessage(*json, &parsed).ok()) {
    return absl::FailedPreconditionError("the result is not a JSON object");
  }
  const auto field = [&parsed](const char* name) {
    return (*parsed.mutable_fields())[name].string_value();
  };
  return TemporaryKeys{{field("AccessKeyId"), field("SecretAccessKey"),
                        FirstOf({field("SessionToken"), field("Token")})},
                       field("Expiration")};
}

// Its standard error is dropped, because it may hold secrets.
Text OutputOf(const S3Options& options, const std::string& command) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return absl::UnavailableError("cannot make a pipe");
  const Descriptor input(ends[0]);
  pid_t pid = 0;
  if (const Descriptor output(ends[1]);
      Spawn({"/bin/sh", {"sh", "-c", command}, {-1, output.get(), -1}}, &pid) != 0) {
    return absl::FailedPreconditionError("cannot start /bin/sh");
  }
  const absl::Time deadline = server::MonotonicNow() + kSourceTimeout;
  std::string text;
  std::array<char, 4096> block{};
  pollfd readable = {input.get(), POLLIN, 0};
  int status = -1;
  bool has_ended = false;
  while (server::MonotonicNow() < deadline && !options.is_cancelled() &&
         text.size() < kCredentialBytesMax) {
    if (poll(&readable, 1, 10) > 0) {
      const ssize_t size = read(input.get(), block.data(), block.size());
      if (size <= 0) readable.fd = -1;
      if (size > 0) text.append(block.data(), static_cast<std::size_t>(size));
    } else if (!has_ended) {
      has_ended = waitpid(pid, &status, WNOHANG) != 0;
    } else if (status == 0) {
      return text;
    } else {
      return absl::FailedPreconditionError("the program failed; run it by hand to see why");
    }
  }
  if (!has_ended && kill(-pid, SIGKILL) == 0) waitpid(pid, &status, 0);
  return absl::UnavailableError("the program did not end within 15 s, or wrote too much");
}

// `keys` sign the request, unless they are null.
absl::StatusOr<TemporaryKeys> AskSts(const S3Options& options, const std::string& action,
                                     const std::map<std::string, std::string>& parameters,
                                     const S3Credentials* keys) {
  // The endpoint is never one of the cluster's settings, whose author must not get the token.
  const std::string region =
      FirstOf({Environment("AWS_REGION"),
               options.region.starts_with("cn-") ? "cn-north-1" : kDefaultRegion});
  SourceRequest request = {
      .url = FirstOf({Environment("AWS_ENDPOINT_URL_STS"), Environment("AWS_ENDPOINT_URL"),
                      AwsEndpoint("sts", region)}),
      .method = "POST",
      .form = absl::StrCat("Action=", action, "&Version=2011-06-15"),
      .is_local = false};
  for (const auto& [name, value] : parameters) {
    if (!value.empty()) absl::StrAppend(&request.form, "&", name, "=", UriEncoded(value, false));
  }
  if (keys != nullptr) {
    std::vector<std::string> url = absl::StrSplit(request.url, absl::MaxSplits('/', 3));
    url.resize(4);
    request.headers =
        SignedHeaders({"POST", "/" + url[3], "", {{"host", url[2]}}, request.form, "sts"}, *keys,
                      region, absl::Now());
  }
  const Text xml = AskSource(options, request);
  if (!xml.ok()) return xml.status();
  const auto field = [&](const char* name) {
    return XmlText(*xml,
                   absl::StrCat("/", action, "Response/", action, "Result/Credentials/", name));
  };
  return TemporaryKeys{{field("AccessKeyId"), field("SecretAccessKey"), field("SessionToken")},
                       field("Expiration")};
}

absl::StatusOr<TemporaryKeys> AssumeRole(const S3Options& options, const std::string& role,
                                         const std::string& token_file) {
  const Text token = ReadToken(token_file);
  if (!token.ok()) return token.status();
  return AskSts(options, "AssumeRoleWithWebIdentity",
                {{"RoleArn", role},
                 {"RoleSessionName", FirstOf({Environment("AWS_ROLE_SESSION_NAME"), "stele"})},
                 {"WebIdentityToken", *token}},
                nullptr);
}

bool NeedsAwsCli(const S3Profile& profile) {
  return profile.contains("sso_session") || profile.contains("sso_start_url") ||
         profile.contains("login_session") ||
         (profile.contains("role_arn") &&
          (profile.contains("mfa_serial") || profile.contains("credential_source")));
}

// Follows `source_profile` to one that has keys or a program.
absl::StatusOr<TemporaryKeys> KeysOfProfile(const S3Options& options, S3Profile profile,
                                            int depth) {
  constexpr int kDepthMax = 5;
  if (const auto keys = KeysIn(profile); keys.ok() && depth > 0) return TemporaryKeys{*keys, ""};
  if (depth > 0 && profile.contains("credential_process")) {
    return KeysOfJson(OutputOf(options, profile["credential_process"]));
  }
  if (NeedsAwsCli(profile)) {
    return absl::FailedPreconditionError(
        "SSO, MFA and credential_source are not supported; use a second profile with "
        "`credential_process = aws configure export-credentials --profile NAME`");
  }
  if (profile.contains("web_identity_token_file")) {
    return AssumeRole(options, profile["role_arn"], profile["web_identity_token_file"]);
  }
  if (depth == kDepthMax || !profile.contains("source_profile")) {
    return absl::FailedPreconditionError("its source_profile leads to no keys");
  }
  const auto source =
      KeysOfProfile(options, ReadS3Profile("", profile["source_profile"]), depth + 1);
  STELE_TRY_ASSIGN(const auto keys,
                   source.ok() ? CheckS3Credentials(source->keys) : source.status());
  return AskSts(options, "AssumeRole",
                {{"RoleArn", profile["role_arn"]},
                 {"RoleSessionName", FirstOf({profile["role_session_name"], "stele"})},
                 {"ExternalId", profile["external_id"]}},
                &keys);
}

bool AssumesRole(const S3Profile& profile) {
  return profile.contains("role_arn") && profile.contains("source_profile");
}

Text AskContainer(const S3Options& options, const std::string& url) {
  const std::string file = Environment("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
  const Text token =
      file.empty() ? OneLine(Environment("AWS_CONTAINER_AUTHORIZATION_TOKEN")) : ReadToken(file);
  if (!token.ok()) return token.status();
  SourceRequest request{url};
  if (!token->empty()) request.headers = {"Authorization: " + *token};
  return AskSource(options, request);
}

// Version 2 of the instance metadata service.
Text AskInstance(const S3Options& options) {
  std::string base =
      FirstOf({Environment("AWS_EC2_METADATA_SERVICE_ENDPOINT"), "http://169.254.169.254"});
  if (base.ends_with('/')) base.pop_back();
  const Text token =
      OneLine(AskSource(options, {base + "/latest/api/token",
                                  {"X-aws-ec2-metadata-token-ttl-seconds: 60", "Content-Length: 0"},
                                  "PUT"}));
  if (!token.ok()) return token.status();
  SourceRequest request{base + "/latest/meta-data/iam/security-credentials/",
                        {"X-aws-ec2-metadata-token: " + *token}};
  const Text role = OneLine(AskSource(options, request));
  if (!role.ok()) return role.status();
  request.url += *role;
  return AskSource(options, request);
}

struct TemporarySource {
  const char* name;
  std::function<absl::StatusOr<TemporaryKeys>()> fetch;
};

std::optional<TemporarySource> FindSource(const S3Options& options) {
  if (options.uses_instance_role) {
    return TemporarySource{"the instance's role",
                           [&options] { return KeysOfJson(AskInstance(options)); }};
  }
  S3Profile profile = ReadS3Profile(options.credentials_file);
  const bool is_named = !options.credentials_file.empty();
  if (const std::string command = profile["credential_process"]; !command.empty()) {
    return TemporarySource{"credential_process", [&options, command, is_named] {
                             if (!is_named || options.trusts_credentials_file) {
                               return KeysOfJson(OutputOf(options, command));
                             }
                             return KeysOfJson(absl::FailedPreconditionError(
                                 "is not run from a file that the cluster's settings name; set "
                                 "AWS_CONFIG_FILE for steled instead of --s3-credentials-file"));
                           }};
  }
  if (is_named) return std::nullopt;
  if (AssumesRole(profile)) {
    return TemporarySource{"the profile's role",
                           [&options] { return KeysOfProfile(options, ReadS3Profile(""), 0); }};
  }
  const std::string file =
      FirstOf({Environment("AWS_WEB_IDENTITY_TOKEN_FILE"), profile["web_identity_token_file"]});
  if (!file.empty()) {
    const std::string role = FirstOf({Environment("AWS_ROLE_ARN"), profile["role_arn"]});
    return TemporarySource{"the web identity",
                           [&options, role, file] { return AssumeRole(options, role, file); }};
  }
  const std::string path = Environment("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
  const std::string url = path.starts_with('/') ? "http://169.254.170.2" + path
                                                : Environment("AWS_CONTAINER_CREDENTIALS_FULL_URI");
  if (url.empty() && NeedsAwsCli(profile)) {
    return TemporarySource{"the profile",
                           [&options] { return KeysOfProfile(options, ReadS3Profile(""), 0); }};
  }
  if (url.empty()) return std::nullopt;
  return TemporarySource{"the container's endpoint",
                         [&options, url] { return KeysOfJson(AskContainer(options, url)); }};
}

}  // namespace

absl::StatusOr<S3Credentials> CredentialSource::Get() {
  absl::StatusOr<S3Credentials> keys = ReadS3Credentials(options_.credentials_file);
  if (!options_.uses_instance_role) {
    const S3Profile profile = ReadS3Profile(options_.credentials_file);
    const bool is_named = !options_.credentials_file.empty();
    const bool is_given = is_named ? !profile.contains("credential_process")
                                   : !Environment("AWS_ACCESS_KEY_ID").empty();
    if (keys.ok() && is_given) return keys;
    if (auto own = KeysIn(profile);
        own.ok() && (is_named || !AssumesRole(profile) || NeedsAwsCli(profile))) {
      return own;
    }
  }
  // `keys` may still be those of a file's only profile, which count only if there is no other
  // source.
  const std::lock_guard lock(mutex_);
  const absl::Time now = server::MonotonicNow();
  if (temporary_ && now < renew_at_) return *temporary_;
  const std::optional<TemporarySource> source = FindSource(options_);
  if (!source) return keys;
  const absl::StatusOr<TemporaryKeys> fetched = source->fetch();
  keys = fetched.ok() ? CheckS3Credentials(fetched->keys) : fetched.status();
  if (!keys.ok()) {
    renew_at_ = std::min(expires_, server::MonotonicNow() + absl::Minutes(1));
    if (temporary_ && now < expires_) return *temporary_;
    return server::Prefix(absl::StrCat("S3 credentials: ", source->name, ": "), keys.status());
  }
  absl::Time end;
  const absl::Duration life =
      absl::ParseTime(absl::RFC3339_full, fetched->expiration, &end, nullptr) ? end - absl::Now()
                                                                              : absl::Minutes(30);
  temporary_ = *keys;
  renew_at_ = now + life / 2;
  expires_ = now + life;
  return keys;
}

bool CredentialSource::Forget() {
  const std::lock_guard lock(mutex_);
  return std::exchange(temporary_, std::nullopt).has_value();
}

}  // namespace stele::archive
