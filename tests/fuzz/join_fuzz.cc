// What the join port reads from a caller whom it does not know yet: signing requests, certificates
// and tokens. Its transport has the targets `connection` and `grpc`.
#include <string>

#include "src/base/pki/authorities.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/setting_names.h"
#include "src/base/pki/token.h"
#include "src/raft/check.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::pki {
namespace {

// A cluster with one client, and a stranger whose certificate from another CA claims the same ID.
struct Parties {
  Parties() {
    const absl::Time now = absl::UnixEpoch();
    stelepb::AuthorityKeys keys;
    STELE_CHECK(NewAuthority(now, registry.authorities.mutable_current(), &keys).ok());
    registry.clients[kClientsPrefix + client_id].set_user("alice");
    certificate =
        Sign(NewSigner("other", now, absl::Hours(1)).value(),
             {.name = "alice", .signing_request = request, .id = client_id}, now, absl::Hours(1))
            .value();
  }

  Registry registry;
  std::string client_id = IdOfKey(NewKey().value());
  std::string request = MakeSigningRequest(NewKey().value()).value();
  std::string stranger_id = KeyIdOfRequest(request).value();
  std::string certificate;
};

// Replaces a part of `valid` with the rest of the input.
std::string Spliced(std::string valid, fuzz::Input input) {
  const std::size_t at = input.TakeShort() % valid.size();
  const std::size_t removed = input.TakeByte();
  return valid.replace(at, removed, input.rest());
}

void Run(std::string_view bytes) {
  static const auto* const parties = new Parties();
  const fuzz::Input input(bytes);
  const std::string request = Spliced(parties->request, input);
  const absl::StatusOr<std::string> key_id = KeyIdOfRequest(request);
  STELE_CHECK_IMPLIES(key_id.ok(), *key_id != parties->client_id);
  STELE_CHECK_IMPLIES(key_id.ok(), !NamesSuccessor(request, parties->request));
  const std::string certificate = Spliced(parties->certificate, input);
  STELE_CHECK(!FindClient(parties->registry, parties->stranger_id, certificate).ok());
  const auto token = ParseToken(Spliced(Token{DigestOf("a"), DigestOf("b")}.Text(), input));
  STELE_CHECK_IMPLIES(token.ok(), ParseToken(token->Text()).value().secret == token->secret);
}

const fuzz::Registration kTarget("join", Run);

}  // namespace
}  // namespace stele::pki
