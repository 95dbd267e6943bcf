#include "src/fleet/daemon/enrolment.h"

#include <unistd.h>

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "src/base/pki/address.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/key_pair.h"
#include "src/base/pki/private_file.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"
#include "src/command/interrupt.h"
#include "src/command/join_calls.h"
#include "src/command/system/log.h"

namespace stele::fleet {
namespace {

constexpr absl::Duration kJoinRetryInterval = absl::Seconds(1);

std::string UsedTokenPath(const pki::ClientFiles& files) { return files.directory + "/used-token"; }

pki::ClientFiles FilesOf(const AgentSettings& settings) {
  return {settings.state_directory + "/pki"};
}

// The key is on the disk before the token is tied to it.
absl::Status EnrolKey(const Strings& members, const pki::Token& token, const std::string& host,
                      const pki::ClientFiles& files, const std::string& stem) {
  STELE_TRY_ASSIGN(const std::string signing_request, pki::SigningRequestOfKeyFile(stem + ".key"));
  STELE_TRY_ASSIGN(const pki::KeyPair pair, pki::ReadKeyPair(stem));
  stelepb::JoinRequest request;
  request.set_certificate(pair.certificate);
  request.set_kind(stelepb::JoinRequest::ENROL_AGENT);
  request.set_signing_request(signing_request);
  request.set_name(host);
  STELE_TRY_ASSIGN(const auto response,
                   pki::Enrol(client::AskJoinPort, members, token, request, files.directory));
  STELE_TRY(
      pki::WritePrivateFile(files.ca(), response.authorities().current().client_certificate()));
  STELE_TRY_ASSIGN(const auto renewal, pki::RenewClient(client::AskJoinPort, members, files,
                                                        {.registered_key = pair.key}));
  LogInfo("joined as the user " + renewal.certificate.name);
  return pki::WritePrivateFile(UsedTokenPath(files), pki::DigestOf(token.Text()));
}

// One attempt. It can be repeated with the same token.
absl::Status EnrolAgent(const Strings& members, const pki::Token& token, const std::string& host,
                        const pki::ClientFiles& files) {
  const std::string replacement = files.directory + "/joining";
  absl::Status status = EnrolKey(members, token, host, files, files.stem());
  if (status.message() == pki::RevokedError().message()) {
    status = EnrolKey(members, token, host, files, replacement);
  }
  if (status.ok() || absl::IsPermissionDenied(status)) unlink((replacement + ".key").c_str());
  return status;
}

absl::Status EnrolIfNeeded(const AgentFlags& flags, const std::string& host,
                           const pki::ClientFiles& files) {
  const absl::StatusOr<std::string> used = pki::ReadPrivateFile(UsedTokenPath(files));
  if (flags.join_token_file.empty()) {
    if (used.ok()) return absl::OkStatus();
    return absl::InvalidArgumentError(
        "--join: needs --join-token-file; `stele member invite --agent` prints both");
  }
  const absl::StatusOr<pki::Token> token = pki::ReadTokenFile(flags.join_token_file);
  if (used.ok()) {
    if (!token.ok() || pki::DigestOf(token->Text()) == *used) return absl::OkStatus();
    // The containers must not depend on a token that the host may not need.
    const absl::Status status = EnrolAgent(flags.join, *token, host, files);
    if (!status.ok()) LogWarning(absl::StrCat("--join-token-file is not used: ", status.message()));
    return absl::OkStatus();
  }
  if (!token.ok()) return server::Prefix("--join-token-file: ", token.status());
  const cli::Interrupt interrupt([](int /*signal*/) -> bool { _exit(0); });
  for (absl::Status logged;;) {
    const absl::Status status = EnrolAgent(flags.join, *token, host, files);
    if (!absl::IsUnavailable(status)) return server::Prefix("--join: ", status);
    if (std::exchange(logged, status) != status) {
      LogWarning(absl::StrCat("--join: ", status.message(), "; retrying"));
    }
    absl::SleepFor(kJoinRetryInterval);
  }
}

// The members also renew a certificate that expired while the host was off.
[[noreturn]] void KeepRenewed(const Strings& members, const pki::ClientFiles& files) {
  absl::Duration retry_after = kJoinRetryInterval;
  for (absl::Status logged;;) {
    const auto renewal = pki::RenewClient(client::AskJoinPort, members, files);
    if (std::exchange(logged, renewal.status()) != renewal.status() && !renewal.ok()) {
      LogWarning(absl::StrCat("cannot renew the certificate: ", renewal.status().message()));
    }
    if (renewal.ok() && renewal->is_new) {
      LogInfo("renewed the certificate until " + text::TimeText(renewal->certificate.expires));
    }
    retry_after = renewal.ok() ? kJoinRetryInterval : std::min(2 * retry_after, absl::Seconds(10));
    absl::SleepFor(renewal.ok() ? pki::RenewalInterval(renewal->certificate.lifetime())
                                : retry_after / 2);
  }
}

}  // namespace

absl::Status JoinFleet(const AgentFlags& flags, const AgentSettings& settings,
                       cli::GlobalFlags& global) {
  if (!global.cacert.empty() || !global.cert.empty() || !global.user.empty() ||
      !global.auth_jwt_token.empty()) {
    return absl::InvalidArgumentError(
        "--join: the agent gets its own credentials; remove --cacert, --cert, --key and --user, "
        "also from the environment");
  }
  for (const std::string& member : flags.join) {
    const absl::Status status = pki::ParseAddress(member).status();
    if (!status.ok()) return server::Prefix("--join: ", status);
  }
  const pki::ClientFiles files = FilesOf(settings);
  STELE_TRY(EnrolIfNeeded(flags, settings.agent.host.name, files));
  global.cacert = files.ca();
  global.cert = files.certificate();
  global.key = files.key();
  if (global.endpoints == cli::GlobalFlags().endpoints) {
    global.endpoints = files.ReadEndpoints();
    for (const std::string& member : flags.join) {
      const std::string url = pki::ParseAddress(member)->ClientUrl();
      if (!std::ranges::contains(global.endpoints, url)) global.endpoints.push_back(url);
    }
  }
  std::thread(KeepRenewed, flags.join, files).detach();
  return absl::OkStatus();
}

client::MemberMemory RememberMembers(const AgentFlags& flags, const AgentSettings& settings,
                                     const cli::GlobalFlags& global) {
  const std::string path = settings.state_directory + "/members";
  // The first line has the given endpoints. Other ones may be those of another cluster.
  const std::string given = absl::StrJoin(global.endpoints, ",") + "\n";
  client::MemberMemory memory;
  if (const std::string saved = pki::ReadPrivateFile(path).value_or(""); saved.starts_with(given)) {
    memory.urls = absl::StrSplit(saved.substr(given.size()), '\n', absl::SkipEmpty());
  }
  memory.save = [path, given, renews = !flags.join.empty(),
                 files = FilesOf(settings)](const Strings& urls) {
    return pki::WritePrivateFile(path, given + absl::StrJoin(urls, "\n") + "\n").ok() &&
           (!renews || files.WriteEndpoints(urls).ok());
  };
  return memory;
}

}  // namespace stele::fleet
