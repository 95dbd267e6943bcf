#include "src/features/pki/join_port.h"

#include <utility>

#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/pki/join_calls.h"
#include "src/features/pki/secure_start.h"
#include "src/server/flags/tls_options.h"
#include "src/server/tls/tls_layer.h"

namespace stele::server {

absl::Status JoinPort::Bind(const Options& options, HttpRoutes* no_routes) {
  const TlsPolicy clients = ClientPortPolicy(options);
  STELE_TRY_ASSIGN(auto tls, TlsLayer::Open({.name = "join port",
                                             .certificate = clients.certificate,
                                             .key = clients.key,
                                             .min_version = clients.min_version,
                                             .max_version = clients.max_version,
                                             .cipher_suites = clients.cipher_suites,
                                             .endpoint = "join"},
                                            TlsRole::kListener));
  front_ = std::make_unique<Front>(
      JoinFrontOptions(JoinListenAddress(member_.address()), std::move(tls)));
  return Prefix("--advertise: the join port: ", front_->Bind(service_.methods(), no_routes));
}

absl::Status JoinPort::Prepare(std::uint64_t cluster_id) {
  // Any other error is for the thread to retry.
  absl::Status status = sync_.Run();
  if (!status.ok() && member_.state().authorities().cluster_id() != cluster_id) return status;
  return member_.Update([](stelepb::Enrolment* state) { state->set_is_founding(false); });
}

absl::Status JoinPort::Serve() {
  sync_thread_ =
      std::make_unique<RepeatingTask>(host_, "cannot follow the cluster's CAs",
                                      absl::Milliseconds(500), [this] { return sync_.Run(); });
  return front_->Serve();
}

}  // namespace stele::server
