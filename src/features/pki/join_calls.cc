#include "src/features/pki/join_calls.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/pki/authorities.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/pki/join_service.h"
#include "src/server/peer/call_once.h"
#include "src/server/peer/peer_dialer.h"
#include "src/server/tls/self_signed.h"
#include "src/server/tls/tls_layer.h"

namespace stele::server {
namespace {

constexpr absl::Duration kJoinCallTimeout = absl::Seconds(8);

}  // namespace

absl::StatusOr<stelepb::JoinResponse> AskJoinPort(const std::string& url,
                                                  const std::string& ca_file,
                                                  const stelepb::JoinRequest& request) {
  const TlsPolicy policy = {.name = "join",
                            .authorities = {"--join", ca_file},
                            .trusts_anybody = ca_file.empty(),
                            .server_name = pki::kMemberHostName};
  STELE_TRY_ASSIGN(const auto tls, TlsLayer::Open(policy, TlsRole::kDialer));
  STELE_TRY_ASSIGN(const auto bytes,
                   CallOnce(PeerDialer(tls, std::size_t{1} << 20U).To(url), kJoinPath,
                            request.SerializeAsString(), kJoinCallTimeout));
  stelepb::JoinResponse response;
  if (!response.ParseFromString(bytes)) return absl::UnavailableError("malformed response");
  return response;
}

PeerReport GreetHosts(const std::vector<std::string>& addresses, const stelepb::Authorities& own) {
  PeerReport report;
  for (const std::string& address : addresses) {
    const auto greeting = AskJoinPort(pki::ParseAddress(address)->JoinUrl(), "", {});
    if (greeting.ok()) {
      const stelepb::Authorities& theirs = greeting->authorities();
      const bool is_same =
          own.has_current() && pki::IdOf(theirs.current()) == pki::IdOf(own.current());
      return {is_same ? PeerAnswer::kOwnCluster : PeerAnswer::kOtherCluster,
              absl::StrCat(address, " is a member of cluster ", absl::Hex(theirs.cluster_id()))};
    }
    report.AddFailure(Prefix(address + " does not answer: ", greeting.status()));
  }
  if (report.answer == PeerAnswer::kEmpty) report.details = "the other hosts have no data";
  return report;
}

FrontOptions JoinFrontOptions(const std::string& listen_address, std::shared_ptr<StreamLayer> tls) {
  FrontOptions front;
  front.tls_listen_addresses = {listen_address};
  front.tls = std::move(tls);
  front.max_connections = 64;
  front.max_concurrent_streams = 4;
  front.max_running_calls = 32;
  front.max_receive_message_bytes = std::size_t{16} << 10U;
  front.http2_idle_timeout = absl::Seconds(10);
  return front;
}

absl::Status EmptyHostPort::Start(const std::string& listen_address, const std::string& directory,
                                  HttpRoutes* routes) {
  STELE_TRY_ASSIGN(const auto files,
                   ProvideSelfSigned(directory, {pki::kMemberHostName}, pki::kAuthorityLifetime));
  STELE_TRY_ASSIGN(auto tls, TlsLayer::Open({.name = "join port",
                                             .certificate = {"--join", files.certificate},
                                             .key = {"--join", files.key},
                                             .endpoint = "join"},
                                            TlsRole::kListener));
  Method row;
  row.path = kJoinPath;
  row.on_request = [](const std::shared_ptr<Call>& call, std::string_view /*request*/) {
    call->Finish(absl::UnavailableError(kHostIsEmpty));
  };
  methods_.Add(std::move(row));
  front_ = std::make_unique<Front>(JoinFrontOptions(listen_address, std::move(tls)));
  return Prefix("--advertise: the join port: ", front_->Start(&methods_, routes));
}

}  // namespace stele::server
