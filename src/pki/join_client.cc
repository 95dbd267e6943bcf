#include "src/pki/join_client.h"

#include <algorithm>
#include <cstdio>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/prefix.h"
#include "src/pki/address.h"
#include "src/pki/authorities.h"
#include "src/pki/private_file.h"
#include "src/text/time_text.h"

namespace stele::pki {
namespace {

using stelepb::JoinRequest;
using Response = absl::StatusOr<stelepb::JoinResponse>;

// The first response, or the first refusal that another member would repeat.
Response AskInTurn(const std::vector<std::string>& members,
                   const std::function<Response(const std::string& url)>& ask) {
  std::vector<std::string> failures;
  for (const std::string& member : members) {
    const absl::StatusOr<Address> address = ParseAddress(member);
    if (!address.ok()) return address.status();
    Response response = ask(address->JoinUrl());
    const absl::Status& status = response.status();
    if (status.ok() || absl::IsPermissionDenied(status) || absl::IsFailedPrecondition(status) ||
        absl::IsInvalidArgument(status)) {
      return response;
    }
    failures.push_back(absl::StrCat(address->JoinUrl(), ": ", status.message()));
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

// The CA file comes first, because the members take a certificate from the next CA as proof that
// the client trusts that CA.
absl::Status StoreRenewal(const stelepb::JoinResponse& response, const ClientFiles& files) {
  absl::Status status = WritePrivateFile(files.ca(), ClientBundle(response.authorities()));
  if (status.ok() && !response.certificate().empty()) {
    status = WritePrivateFile(files.certificate(), response.certificate());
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
    absl::Status status = CheckGreeting(*greeting, token, url);
    if (status.ok()) {
      status = WritePrivateFile(pinned, greeting->authorities().current().client_certificate());
    }
    if (!status.ok()) return status;
    Response response = transport(url, pinned, request);
    std::remove(pinned.c_str());
    return response;
  });
}

absl::StatusOr<Renewal> RenewClient(const JoinTransport& transport,
                                    std::vector<std::string> members, const ClientFiles& files,
                                    bool always) {
  for (std::string& known : files.ReadEndpoints()) {
    if (std::ranges::count(members, known) == 0) members.push_back(std::move(known));
  }
  const absl::StatusOr<std::string> signing_request = SigningRequestOfKeyFile(files.key());
  if (!signing_request.ok()) return signing_request.status();
  JoinRequest request;
  request.set_kind(JoinRequest::RENEW);
  request.set_signing_request(*signing_request);
  if (!always) request.set_certificate(ReadPrivateFile(files.certificate()).value_or(""));
  bool is_new = false;
  // The request after a renewal reports the new certificate. A rotation may renew that again.
  constexpr int kRequestsMax = 3;
  for (int i = 0; i < kRequestsMax; ++i) {
    const Response response = AskInTurn(
        members, [&](const std::string& url) { return transport(url, files.ca(), request); });
    if (!response.ok()) return response.status();
    if (absl::Status stored = StoreRenewal(*response, files); !stored.ok()) return stored;
    if (response->certificate().empty()) break;
    request.set_certificate(response->certificate());
    is_new = true;
  }
  const absl::StatusOr<CertificateFacts> facts = Describe(request.certificate());
  if (!facts.ok()) return server::Prefix(files.certificate() + ": ", facts.status());
  return Renewal{*facts, is_new};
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
