// The gRPC channels of one client: one an endpoint, made on first use, and the knowledge of which
// of them worked last. Internal to src/client; the only header there that shows gRPC.
//
// Thread-safe.
#pragma once

#include <grpcpp/grpcpp.h>

#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "src/client/boot_time.h"
#include "src/client/client_options.h"
#include "src/client/credentials.h"
#include "src/client/endpoint_record.h"
#include "src/client/endpoints.h"

namespace stele::client {

class TlsFiles;
struct TlsAuthorities;
struct TlsIdentity;

// A channel that was connected when it was picked.
struct Connection {
  size_t position = 0;  // of its endpoint in the list
  std::string endpoint;
  std::shared_ptr<grpc::Channel> channel;
  std::shared_ptr<EndpointRecord> record;
};

class Connections {
 public:
  // Reads the files of TLS if an endpoint wants it; the error names the file.
  static absl::StatusOr<std::shared_ptr<Connections>> Create(const ClientOptions& options,
                                                             std::vector<Endpoint> endpoints);
  Connections(const Connections&) = delete;
  Connections& operator=(const Connections&) = delete;
  ~Connections();

  // A connected channel: the one that worked last when it still does, else the first that answers.
  // Waits up to the dial timeout and never past `limit`; Unavailable, naming every endpoint that
  // was tried and why it failed, when none answers, so nothing has been sent.
  // If that endpoint has failed or been idle and there are others, it probes them first, for at
  // most a quarter of the time that is left.
  absl::StatusOr<Connection> Pick(const TimeLimit& limit);
  // The same, without probes and the time that it takes to find the cause of a failure.
  std::optional<Connection> TryPick(const TimeLimit& limit);

  // Whether servers are verified against a CA of `steled --init`.
  bool IsManaged() const;
  // Replaces the endpoints that Pick tries besides the given ones. Only https URLs count. Open
  // streams continue. REQUIRES: IsManaged()
  void SetLearned(const std::vector<std::string>& urls);
  std::vector<std::string> learned() const;
  // Given and learned.
  size_t endpoint_count() const;

  // What became of a call or stream on `connection`: the next Pick starts behind an endpoint that
  // is gone, silent or shutting down (a stream's end without an error), or a learner. Other errors
  // change nothing.
  void MarkFailed(const Connection& connection, const absl::Status& status);

  const ClientOptions& options() const { return options_; }
  // Puts the caller's name on every call.
  Credentials& credentials() { return credentials_; }
  const std::vector<Endpoint>& endpoints() const { return endpoints_; }

 private:
  struct Route {
    Endpoint endpoint;
    // What the channel presents and trusts; null without TLS.
    std::shared_ptr<const TlsIdentity> identity;
    std::shared_ptr<const TlsAuthorities> authorities;
    std::shared_ptr<grpc::Channel> channel;
    std::shared_ptr<EndpointRecord> record = std::make_shared<EndpointRecord>();

    Connection ToConnection(size_t position) const {
      return {position, endpoint.text, channel, record};
    }
  };

  // `tls` is for the endpoints that want it.
  Connections(ClientOptions options, std::vector<Endpoint> endpoints,
              const std::shared_ptr<const TlsFiles>& tls);

  Route MakeRoute(const Endpoint& endpoint) const;
  std::vector<Route> Routes() const;
  std::shared_ptr<grpc::Channel> ChannelAt(size_t position) const;

  // Replaces the channels that are not connected and whose certificate or CAs have changed since.
  // REQUIRES: dial_mutex_ is held
  void RenewChannels();

  // Probes the endpoints from position `first` on, and prefers the best one from now on.
  std::optional<Connection> PickByProbe(size_t first, const TimeLimit& limit);

  // Why no endpoint is connected.
  absl::Status ConnectFailure() const;

  // Asks for a notice in `changes_` when the channel leaves `state`, unless one is pending already.
  // REQUIRES: dial_mutex_ is held
  void Await(size_t position, grpc_connectivity_state state);

  // Waits for any channel to change; false at the limit.
  // REQUIRES: dial_mutex_ is held
  bool WaitForChange(const TimeLimit& limit);

  const ClientOptions options_;
  const std::vector<Endpoint> endpoints_;
  const std::shared_ptr<const TlsFiles> tls_;  // null if no endpoint uses TLS
  Credentials credentials_;
  // Held while looking for a connected channel; before mutex_. Nobody waits for it past his limit:
  // whoever keeps a lease alive has to know in time that it is lost.
  std::timed_mutex dial_mutex_;
  grpc::CompletionQueue changes_;  // guarded by dial_mutex_
  // By position; the addresses are the queue's tags, so it never shrinks. Guarded by dial_mutex_.
  std::deque<bool> notice_pending_;
  mutable absl::Mutex mutex_;
  // endpoints_, then the learned ones. A change also needs dial_mutex_.
  std::vector<Route> routes_ ABSL_GUARDED_BY(mutex_);
  size_t preferred_ ABSL_GUARDED_BY(mutex_) = 0;
};

// Makes a member without a leader refuse the call, or end the stream.
void RequireLeader(grpc::ClientContext* context);

// The gRPC status with its code and its exact text; never OK for a status that is not.
absl::Status ToStatus(const grpc::Status& status);

// The status, remembering the endpoint that answered; see EndpointOf.
absl::Status At(absl::Status status, const std::string& endpoint);
// Both at once.
absl::Status ToStatus(const grpc::Status& status, const std::string& endpoint);

// The limit as gRPC takes it, by a clock that nobody sets.
gpr_timespec ToDeadline(const TimeLimit& limit);

}  // namespace stele::client
