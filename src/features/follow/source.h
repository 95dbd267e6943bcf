// The followed cluster, as calls of etcd's API. The daemon has GrpcSource; the simulator has its
// own.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/features/follow/source_copy.h"
#include "src/storage/auth/auth_errors.h"

namespace stele::server {

inline constexpr int kAnyEndpoint = -1;
inline constexpr char kLoginPath[] = "/etcdserverpb.Auth/Authenticate";

// A call that has one response. It may also be a stream, whose first message then counts.
struct SourceCall {
  std::string path;
  std::string request;
  absl::Duration timeout = absl::Seconds(5);
  int endpoint = kAnyEndpoint;
  bool is_for_client = false;    // a client of this cluster has asked for this change
  bool is_known_to_all = false;  // every member of the source is known to have this method
};

// etcd counts calls by their header client-api-version. A follower puts these values there, so that
// it can tell its own calls from those of other clients.
inline std::string CallerLabel(std::uint64_t cluster_id, bool is_about_data) {
  return absl::StrCat("stele-", absl::Hex(cluster_id), is_about_data ? "-data" : "-control");
}
inline bool IsAboutData(const std::string& path) {
  return path.starts_with("/etcdserverpb.KV/") || path.starts_with("/etcdserverpb.Lease/");
}

inline bool FollowsEtcd(const stelepb::FollowPlan& plan) { return plan.has_source_surplus(); }

// The error for a call that was not sent.
inline absl::Status UnreachableError(const std::string& why) {
  absl::Status status = absl::UnavailableError(why);
  status.SetPayload("stele.not-sent", absl::Cord());
  return status;
}
inline bool IsUnreachable(const absl::Status& status) {
  return status.GetPayload("stele.not-sent").has_value();
}

// Whether the source has sent a response that exceeds this member's memory. gRPC has no code for
// that, so it goes by gRPC's words.
inline bool IsResponseTooLarge(const absl::Status& status) {
  return absl::StrContains(status.message(), "larger than max");
}

// Marks the error of a source that is running, but refuses this member's password or certificate.
inline absl::Status AsRefusal(absl::Status status) {
  status.SetPayload("stele.refused", absl::Cord());
  return status;
}
inline bool IsRefusal(const absl::Status& status) {
  return status.GetPayload("stele.refused").has_value();
}

// Whether the source has refused the token. The status code differs between releases of etcd.
inline bool IsRefusedToken(const absl::Status& status) {
  return status.message() == storage::InvalidAuthTokenError().message() ||
         status.message() == storage::AuthOldRevisionError().message() ||
         status.message() == storage::UserEmptyError().message();
}
inline bool LacksRootRole(const absl::Status& status) {
  return IsRefusedToken(status) || absl::IsPermissionDenied(status);
}
inline absl::Status NeedsRootError() {
  return AsRefusal(absl::PermissionDeniedError(
      "it needs a user with the root role: set --follow-user, or --follow-cert"));
}

// The responses of one stream. Flow control stops the source while they are not read.
class SourceStream {
 public:
  virtual ~SourceStream() = default;
  // Returns the next message, nothing after the timeout `patience`, or kOutOfRange at the end.
  virtual absl::StatusOr<std::optional<std::string>> Next(absl::Duration patience) = 0;
};

// The credentials with which a member calls the source.
struct SourceLogin {
  std::string user;                     // empty: as nobody
  std::optional<std::string> password;  // nothing if a certificate names the user
};

// Any thread may use this class. It calls only members of the expected cluster.
class Source {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::string>)>;
  // Reports the progress of a download. Returning an error ends the download.
  using Progress = std::function<absl::Status(std::uint64_t done, std::uint64_t total)>;

  virtual ~Source() = default;

  virtual const std::vector<std::string>& endpoints() const = 0;
  // Returns the credentials from the files that the flags name.
  virtual SourceLogin Login() const { return {}; }
  // `done` is called once, maybe at once, and must not block.
  virtual void Call(SourceCall call, Done done) = 0;
  // Watch.Watch with this first request.
  virtual std::unique_ptr<SourceStream> Watch(std::string request) = 0;
  // These three block.
  virtual absl::StatusOr<std::unique_ptr<SourceCopy>> Copy(const Progress& progress) = 0;
  virtual absl::StatusOr<std::string> MetricsPage(int endpoint, absl::Duration timeout) = 0;
  // Whether a new connection without a client certificate gets a response.
  virtual bool AnswersWithoutCertificate() = 0;
  // Fails all calls, now and later.
  virtual void Stop() = 0;
};

}  // namespace stele::server
