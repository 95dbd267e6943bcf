// The beginning of a start with --init or --join, and of every later start on that data directory:
// gets the CAs, renews the certificates, and derives the flags that follow from them.
#pragma once

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "src/features/pki/member_pki.h"
#include "src/server/flags/options.h"
#include "src/server/front/http_routes.h"
#include "src/storage/file_system.h"

namespace stele::server {

struct SecureStart {
  // Whether the addresses in the options are free. Asked before a token is used up.
  std::function<absl::Status(const Options&)> check_addresses;
  // Asked while waiting for the cluster; Cancelled when it says so.
  std::function<bool()> give_up;
  // For the join port of a host that waits.
  HttpRoutes* no_routes;
  Host* host;  // starts the thread that renews the certificates
  storage::FileSystem* files;
};

// The flags, completed with the URLs, TLS files and known members that follow from enrolment.
struct Configuration {
  Options options;
  std::unique_ptr<MemberPki> pki;  // null unless the member manages its certificates
};

absl::StatusOr<Configuration> StartSecurely(Options options, const SecureStart& start);

// HOST:PORT of the join port.
std::string JoinListenAddress(const pki::Address& address);

// The error of StartSecurely after MemberPki::Erase.
absl::Status ErasedError();

}  // namespace stele::server
