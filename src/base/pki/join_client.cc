#include "src/base/pki/join_client.h"

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/pki/address.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/key_pair.h"
#include "src/base/pki/private_file.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/base/text/time_text.h"

namespace stele::pki {
namespace {

using stelepb::JoinRequest;
using Response = absl::StatusOr<stelepb::JoinResponse>;

// The first response, or the first refusal that another member would repeat.
Response AskInTurn(const std::vector<std::string>& members,
                   const std::function<Response(const std::string& url)>& ask) {
  std::vector<std::string> failures;
  for (const std::string& member : members) {
    STELE_TRY_ASSIGN(const Address address, ParseAddress(member));
    Response response = ask(address.JoinUrl());
    const absl::Status& status = response.status();
    if (status.ok() || absl::IsPermissionDenied(status) || absl::IsFailedPrecondition(status) ||
        absl::IsInvalidArgument(status)) {
      return response;
    }
    failures.push_back(absl::StrCat(address.JoinUrl(), ": ", status.message()));
  }
  if (failures.empty()) return absl::FailedPreconditionError("no member's address is known");
  return absl::UnavailableError(absl::StrJoin(failures, "; "));
}

absl::Status CheckGreeting(const stelepb::JoinResponse& greeting, const Token& token,
                           const std::string& url) {
  const stelepb::Authorities& authorities = greeting.authorities();
  if (IdOf(authorities.current()) != token.authority_id) {
    return absl::PermissionDeniedError(absl::StrCat(
        "the token is for another cluster, or older than a CA rotation: it pins the CA ",
        token.authority_id, ", but ", url, " has ", IdOf(authorities.current()),
        ". Check the address, or get a new token with `stele member invite`"));
  }
  if (authorities.step() != stelepb::Authorities::STABLE) {
    return absl::PermissionDeniedError(
        "the cluster is rotating its CAs, which ends all tokens; get a new one with `stele member "
        "invite` afterwards");
  }
  return CheckClocks(absl::Now(), absl::FromUnixMillis(greeting.time_ms()),
                     absl::Seconds(authorities.lifetime_s()));
}

// It exists from before a renewal until RenewalOptions::reload has succeeded.
std::string ReloadMark(const ClientFiles& files) { return files.directory + "/reload-pending"; }

absl::Status ReloadIfPending(const ClientFiles& files, const RenewalOptions& options) {
  if (!options.registered_key.empty() || !ReadPrivateFile(ReloadMark(files)).ok()) {
    return absl::OkStatus();
  }
  if (!options.reload) {
    return absl::FailedPreconditionError(
        "an earlier --exec has not succeeded; give it again, or reload the program yourself and "
        "remove " +
        ReloadMark(files));
  }
  absl::Status status = options.reload();
  if (status.ok()) std::remove(ReloadMark(files).c_str());
  return status;
}

// An empty `next_key` asks for a certificate for the present key.
absl::StatusOr<JoinRequest> RenewalRequest(const KeyPair& pair, const std::string& next_key) {
  STELE_TRY_ASSIGN(const auto signing_request, MakeSigningRequest(pair.key, IdOfKey(next_key)));
  JoinRequest request;
  request.set_kind(JoinRequest::RENEW);
  request.set_signing_request(signing_request);
  request.set_next_signing_request(MakeSigningRequest(next_key).value_or(""));
  request.set_certificate(pair.certificate);
  return request;
}

// The CA file comes first, because the members take a certificate from the next CA as proof that
// the client trusts that CA.
absl::Status StoreRenewal(const stelepb::JoinResponse& response, const ClientFiles& files,
                          const std::string& next_key, KeyPair* pair) {
  absl::Status status = WritePrivateFile(files.ca(), ClientBundle(response.authorities()));
  if (status.ok() && !response.certificate().empty()) {
    STELE_TRY_ASSIGN(const CertificateFacts facts, Describe(response.certificate()));
    pair->certificate = response.certificate();
    if (facts.key_id == IdOfKey(next_key)) pair->key = next_key;
    status = WriteKeyPair(files.stem(), *pair);
  }
  if (!status.ok()) return status;
  return files.WriteEndpoints({response.client_urls().begin(), response.client_urls().end()});
}

}  // namespace

Response Enrol(const JoinTransport& transport, const std::vector<std::string>& members,
               const Token& token, JoinRequest request, const std::string& directory) {
  request.set_secret(token.secret);
  return AskInTurn(members, [&](const std::string& url) -> Response {
    const Response greeting = transport(url, "", JoinRequest());
    if (!greeting.ok()) return absl::UnavailableError(greeting.status().message());
    const std::string pinned = directory + "/pinned-ca.crt";
    STELE_TRY(CheckGreeting(*greeting, token, url));
    STELE_TRY(WritePrivateFile(pinned, greeting->authorities().current().client_certificate()));
    Response response = transport(url, pinned, request);
    std::remove(pinned.c_str());
    return response;
  });
}

absl::StatusOr<Renewal> RenewClient(const JoinTransport& transport,
                                    std::vector<std::string> members, const ClientFiles& files,
                                    const RenewalOptions& options) {
  for (std::string& known : files.ReadEndpoints()) {
    if (!std::ranges::contains(members, known)) members.push_back(std::move(known));
  }
  absl::StatusOr<KeyPair> pair = ReadKeyPair(files.stem());
  if (!pair.ok()) return pair.status();
  if (!options.registered_key.empty()) pair = KeyPair{"", options.registered_key};
  std::error_code ignored;
  const bool must_keep_key = options.new_keys == NewKeys::kNever ||
                             !options.registered_key.empty() ||
                             std::filesystem::is_symlink(files.key(), ignored);
  bool keeps_key = must_keep_key || options.new_keys == NewKeys::kInRotation;
  Renewal renewal;
  renewal.reload = ReloadIfPending(files, options);
  // The request after a renewal reports the new certificate. A rotation may renew that again.
  constexpr int kRequestsMax = 4;
  for (int i = 0; i < kRequestsMax; ++i) {
    // Members record nothing when they sign, so a next key that is lost does no harm.
    STELE_TRY_ASSIGN(const std::string next_key, keeps_key ? std::string() : NewKey());
    absl::StatusOr<JoinRequest> request = RenewalRequest(*pair, next_key);
    if (!request.ok()) return server::Prefix(files.key() + ": ", request.status());
    request->set_is_unconfirmed(!renewal.reload.ok());
    request->set_watches(options.watches);
    const Response response = AskInTurn(
        members, [&](const std::string& url) { return transport(url, files.ca(), *request); });
    if (!response.ok()) return response.status();
    const bool is_new = !response->certificate().empty();
    const bool is_rotating = response->authorities().step() != stelepb::Authorities::STABLE;
    if (is_new && is_rotating && !must_keep_key && std::exchange(keeps_key, false)) continue;
    // A program that has read ca.crt trusts a dropped CA until it reloads.
    const bool drops_ca = !ClientBundle(response->authorities())
                               .starts_with(ReadPrivateFile(files.ca()).value_or(""));
    const bool reloads = options.reload && (is_new || drops_ca);
    if (reloads) STELE_TRY(WritePrivateFile(ReloadMark(files), ""));
    STELE_TRY(StoreRenewal(*response, files, next_key, &*pair));
    if (reloads) renewal.reload = ReloadIfPending(files, options);
    if (!is_new) break;
    renewal.is_new = true;
  }
  const absl::StatusOr<CertificateFacts> facts = Describe(pair->certificate);
  if (!facts.ok()) return server::Prefix(files.certificate() + ": ", facts.status());
  renewal.certificate = *facts;
  return renewal;
}

absl::Duration RenewalInterval(absl::Duration lifetime) {
  return std::min(lifetime / 20, absl::Minutes(1));
}

absl::Status CheckClocks(absl::Time own, absl::Time members, absl::Duration lifetime) {
  // A certificate has at least a fifth of its life left when it is renewed.
  if (absl::AbsDuration(own - members) <= std::min(kBackdating, lifetime / 5)) {
    return absl::OkStatus();
  }
  const absl::TimeZone utc = absl::UTCTimeZone();
  return absl::FailedPreconditionError(absl::StrCat(
      "the clocks differ too much for certificates: this host has ", text::TimeText(own, utc),
      ", the member has ", text::TimeText(members, utc), ". Set the clocks, and try again"));
}

}  // namespace stele::pki
