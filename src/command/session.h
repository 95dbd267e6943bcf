// What every command has: the global flags, the client, the output.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/program_name.h"
#include "src/client/client.h"
#include "src/command/flags.h"
#include "src/command/printer.h"

namespace stele::client {
class MemberFollower;
struct MemberMemory;
}  // namespace stele::client

namespace stele::cli {

struct GlobalFlags {
  std::vector<std::string> endpoints = {"127.0.0.1:2379"};
  std::string write_out = "simple";
  bool hex = false;
  bool debug = false;
  int64_t max_request_bytes = 0;
  int64_t max_recv_bytes = 0;
  absl::Duration command_timeout = absl::Seconds(5);
  absl::Duration dial_timeout = absl::Seconds(2);
  absl::Duration keepalive_time = absl::Seconds(10);
  absl::Duration keepalive_timeout = absl::Seconds(6);

  // Known so that scripts need not change.
  bool insecure_transport = true;
  bool insecure_skip_tls_verify = false;
  bool insecure_discovery = true;
  std::string cacert;
  std::string tls_server_name;
  std::string cert;
  std::string key;
  std::string user;
  std::string password;
  std::string auth_jwt_token;
  std::string discovery_srv;
  std::string discovery_srv_name;

  void Register(FlagSet& flags);
  // Only those that say how to reach the store.
  void RegisterConnection(FlagSet& flags);

  // Fills flags that were not given from STELE_* and, behind them, ETCDCTL_* in the environment.
  static absl::Status ReadEnvironment(const FlagSet& global, FlagSet& flags);

  client::TlsOptions Tls() const;

  // What cannot be done is refused before anything is sent.
  absl::Status Check() const;
  // The same for what only servers are asked with. Takes --user apart, and asks for a password that
  // was not given.
  absl::Status PrepareForServers();
  // Does so for the user of another cluster.
  static absl::Status TakeUserOf(std::string* name, std::string* secret);
};

class Session {
 public:
  // `flags` must outlive the session and be checked.
  explicit Session(const GlobalFlags& flags, std::string_view argv0 = "stele");

  // The name under which the program was started, and what follows from it.
  const std::string& program_name() const { return program_name_; }
  const server::NameBehavior& behavior() const { return server::BehaviorOf(program_name_); }

  const GlobalFlags& flags() const { return flags_; }
  Format format() const { return format_; }
  // By $STELE_ETCDCTL_OUTPUT, or else by the name of the program.
  static OutputRelease output_release();

  // Refuses the formats that a command cannot be printed in.
  absl::Status Refuse(Format format) const;

  // A client of the given endpoints, made on first use. It follows the members of a cluster that
  // was started with --init.
  absl::StatusOr<client::Client*> client();
  // The same; `memory` counts only on first use.
  absl::StatusOr<client::Client*> client(const client::MemberMemory& memory);
  // The members that this client has found besides the given endpoints.
  std::vector<std::string> LearnedEndpoints() const;

  // A client of one endpoint, to ask a certain member.
  absl::StatusOr<std::unique_ptr<client::Client>> ClientOf(const std::string& endpoint) const;
  // A client of another cluster's endpoints, with the same limits and a user of that cluster.
  absl::StatusOr<std::unique_ptr<client::Client>> ClientOf(std::vector<std::string> endpoints,
                                                           client::TlsOptions tls,
                                                           const std::string& user,
                                                           const std::string& password) const;

  client::CallOptions call_options() const { return {flags_.command_timeout}; }

  std::unique_ptr<Printer> MakePrinter(bool values_only = false) const;

  // Writes to the standard output and flushes it. A terminal gets control characters escaped.
  static void Write(const std::string& text);

 private:
  client::ClientOptions Options(std::vector<std::string> endpoints) const;

  const GlobalFlags& flags_;
  const std::string program_name_;
  Format format_;
  std::unique_ptr<client::Client> client_;
  std::shared_ptr<client::MemberFollower> follower_;
};

// The endpoints to ask one by one: those given, or with `whole_cluster` those the members
// advertise.
absl::StatusOr<std::vector<std::string>> EndpointsToAsk(Session& session, bool whole_cluster);

// Why one endpoint of several has failed, in a few words.
std::string ShortReason(const absl::Status& status);

// The error line of a failed call: the server's own text; when no server answered, which endpoints
// were tried and what to do.
absl::Status CallFailure(const Session& session, const absl::Status& status);

}  // namespace stele::cli
