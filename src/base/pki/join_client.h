// The caller's side of the join port: enrolment with a token, and the renewal of a client's
// certificate. The functions block. Unavailable means that another attempt may succeed.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/cluster.pb.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/client_files.h"
#include "src/base/pki/token.h"

namespace stele::pki {

// One call of Join.Ask. The server's certificate must be for kMemberHostName and from a CA in
// `ca_file`; with an empty `ca_file` it is not verified.
using JoinTransport = std::function<absl::StatusOr<stelepb::JoinResponse>(
    const std::string& url, const std::string& ca_file, const stelepb::JoinRequest& request)>;

// Sends `request` with the token's secret to the first of `members` that proves to have the token's
// CA. `directory` is for a temporary file.
absl::StatusOr<stelepb::JoinResponse> Enrol(const JoinTransport& transport,
                                            const std::vector<std::string>& members,
                                            const Token& token, stelepb::JoinRequest request,
                                            const std::string& directory);

struct Renewal {
  CertificateFacts certificate;  // in use now
  bool is_new = false;
  absl::Status reload = {};  // of RenewalOptions::reload
};

enum class NewKeys : std::uint8_t { kNever, kInRotation, kAlways };

struct RenewalOptions {
  // If not empty, this key in PEM has just been registered. It gets a certificate in any case, and
  // replaces the directory's key.
  std::string registered_key = {};
  NewKeys new_keys = NewKeys::kAlways;
  // The caller repeats the call at least every kWatchInterval.
  bool watches = false;
  // Runs after a renewal, and in later calls until it has succeeded. A rotation waits for that.
  std::function<absl::Status()> reload = nullptr;
};

// Brings the CA file and the endpoints up to date, and replaces the key and the certificate if that
// is missing or due. Asks `members` before the endpoints in the directory.
absl::StatusOr<Renewal> RenewClient(const JoinTransport& transport,
                                    std::vector<std::string> members, const ClientFiles& files,
                                    const RenewalOptions& options = {});

// How long a client waits between two calls of RenewClient.
absl::Duration RenewalInterval(absl::Duration lifetime);

// Fails with both times if certificates of this lifetime would not work between the two hosts.
absl::Status CheckClocks(absl::Time own, absl::Time members, absl::Duration lifetime);

}  // namespace stele::pki
