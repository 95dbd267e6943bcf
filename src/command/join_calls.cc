#include "src/command/join_calls.h"

#include "proto/cluster.grpc.pb.h"
#include "src/base/pki/authorities.h"
#include "src/base/status_macros.h"
#include "src/client/unary_call.h"

namespace stele::client {

absl::StatusOr<stelepb::JoinResponse> AskJoinPort(const std::string& url,
                                                  const std::string& ca_file,
                                                  const stelepb::JoinRequest& request) {
  ClientOptions options;
  options.endpoints = {url};
  options.tls.ca_file = ca_file;
  options.tls.skip_verify = ca_file.empty();
  options.tls.server_name = pki::kMemberHostName;
  STELE_TRY_ASSIGN(const auto client, Client::Create(options));
  // Not repeated here, because the caller has other members to ask.
  return Call<stelepb::Join>(*client->connections(), CallKind::kOnce, &stelepb::Join::Stub::Ask,
                             request, CallOptions());
}

}  // namespace stele::client
