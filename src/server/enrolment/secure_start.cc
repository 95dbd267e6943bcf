#include "src/server/enrolment/secure_start.h"

#include <netdb.h>
#include <sys/socket.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <set>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/time/clock.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/prefix.h"
#include "src/member/boot_record.h"
#include "src/member/data_dir.h"
#include "src/pki/authorities.h"
#include "src/pki/join_client.h"
#include "src/pki/private_file.h"
#include "src/server/enrolment/join_service.h"
#include "src/server/flags/tls_options.h"
#include "src/server/peer/call_once.h"
#include "src/server/peer/peer_dialer.h"
#include "src/server/tls/tls_layer.h"
#include "src/storage/posix_file_system.h"

namespace stele::server {
namespace {

constexpr absl::Duration kJoinCallTimeout = absl::Seconds(8);
constexpr char kUsedTokenName[] = "/used-token";  // has its digest

absl::Status BadStart(const std::string& message) { return absl::FailedPreconditionError(message); }

// The name of the first flag that is set, or null. A configuration file may list empty values.
const char* FirstSet(std::initializer_list<std::pair<const char*, bool>> flags) {
  for (const auto& [flag, is_set] : flags) {
    if (is_set) return flag;
  }
  return nullptr;
}

// With one of these, the operator provides the certificates.
const char* OwnTlsFlag(const Options& options) {
  return FirstSet({{"cert-file", !options.cert_file.empty()},
                   {"trusted-ca-file", !options.trusted_ca_file.empty()},
                   {"auto-tls", options.auto_tls},
                   {"peer-cert-file", !options.peer_cert_file.empty()},
                   {"peer-client-cert-file", !options.peer_client_cert_file.empty()},
                   {"peer-trusted-ca-file", !options.peer_trusted_ca_file.empty()},
                   {"peer-auto-tls", options.peer_auto_tls}});
}

const char* OwnClusterFlag(const Options& options) {
  return FirstSet({{"discovery-srv", !options.discovery_srv.empty()},
                   {"replicas", options.replicas > 0},
                   {"initial-cluster", options.initial_cluster_given},
                   {"initial-advertise-peer-urls", options.Given("initial-advertise-peer-urls")}});
}

absl::Status CheckSecureFlags(const Options& options) {
  if (options.init && !options.join.empty()) {
    return BadStart("--init: cannot be given together with --join; only the first member has it");
  }
  for (const char* flag : {OwnTlsFlag(options), OwnClusterFlag(options)}) {
    if (flag == nullptr) continue;
    return BadStart(fmt::format(
        "--{}: cannot be given to a member that is started with --init or --join; remove it",
        flag));
  }
  for (const std::string& member : options.join) {
    const absl::Status status = pki::ParseAddress(member).status();
    if (!status.ok()) return Prefix("--join: ", status);
  }
  // CA keys travel over the peer port.
  for (const std::string& url : options.listen_peer_urls) {
    if (options.Given("listen-peer-urls") && !HasTlsUrl({url})) {
      return BadStart("--listen-peer-urls: must be https with --init or --join");
    }
  }
  return Prefix("--cert-lifetime: ", pki::CheckLifetime(options.cert_lifetime));
}

// The address from which this host reaches `other`; empty if it has no route. Sends nothing.
std::string SourceAddressFor(const pki::Address& other) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(other.host.c_str(), std::to_string(other.port).c_str(), &hints, &found) != 0) {
    return "";
  }
  const int fd = socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  const absl::Cleanup cleanup = [fd, found] {
    close(fd);
    freeaddrinfo(found);
  };
  sockaddr_storage own = {};
  socklen_t size = sizeof(own);
  auto* const address = reinterpret_cast<sockaddr*>(&own);
  std::array<char, NI_MAXHOST> host{};
  const bool is_known =
      connect(fd, found->ai_addr, found->ai_addrlen) == 0 && getsockname(fd, address, &size) == 0 &&
      getnameinfo(address, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST) == 0;
  return is_known ? host.data() : "";
}

absl::StatusOr<pki::Address> OwnAddress(const Options& options, const stelepb::Enrolment& state) {
  std::string text = options.advertise.empty() ? state.address() : options.advertise;
  for (const std::string& member : options.join) {
    if (text.empty()) text = SourceAddressFor(*pki::ParseAddress(member));
  }
  if (text.empty()) {
    return BadStart("--advertise: give the address at which clients and members reach this host");
  }
  absl::StatusOr<pki::Address> address = pki::ParseAddress(text);
  return address.ok() ? address : Prefix("--advertise: ", address.status());
}

// Several members on one host have loopback addresses, and cannot all have its name.
std::string DefaultName(const pki::Address& address) {
  utsname system = {};
  return address.IsLoopback() || uname(&system) != 0 ? address.Text() : system.nodename;
}

// A host behind NAT does not have the address that it advertises.
pki::Address ListenAddressOf(pki::Address address) {
  if (!address.IsLoopback()) {
    address.host = address.host.find(':') == std::string::npos ? "0.0.0.0" : "::";
  }
  return address;
}

// Returns the hosts of --advertise-client-urls.
std::vector<std::string> SetUrls(const pki::Address& address, Options* options) {
  const pki::Address listen = ListenAddressOf(address);
  if (!options->Given("listen-client-urls")) options->listen_client_urls = {listen.ClientUrl()};
  if (!options->Given("listen-peer-urls")) options->listen_peer_urls = {listen.PeerUrl()};
  options->initial_advertise_peer_urls = {address.PeerUrl()};
  options->origins["initial-advertise-peer-urls"] = options->Origin("advertise");
  std::vector<std::string>& advertised = options->advertise_client_urls;
  if (!options->Given("advertise-client-urls")) advertised.clear();
  std::erase(advertised, address.ClientUrl());
  std::vector<std::string> hosts;
  hosts.reserve(advertised.size());
  for (const std::string& url : advertised) hosts.push_back(ParseUrl(url)->host);
  // Clients find the join port by the first URL.
  advertised.insert(advertised.begin(), address.ClientUrl());
  return hosts;
}

void SetTlsFiles(const std::string& directory, Options* options) {
  options->cert_file = directory + "/server.crt";
  options->key_file = directory + "/server.key";
  options->trusted_ca_file = directory + "/ca.crt";
  options->client_cert_auth = true;
  options->peer_cert_file = directory + "/peer.crt";
  options->peer_key_file = directory + "/peer.key";
  options->peer_trusted_ca_file = directory + "/peer-ca.crt";
  options->peer_client_cert_auth = true;
  // Whoever has a peer certificate can sign one for any address.
  options->peer_skip_client_san_verification = true;
}

// Empty if there is none, or if it is damaged.
stelepb::BootRecord BootRecordIn(const std::string& data_dir) {
  storage::PosixFileSystem fs;
  return ReadBootRecord(&fs, data_dir + "/member")
      .value_or(std::nullopt)
      .value_or(stelepb::BootRecord());
}

absl::Status FoundAuthorities(const Options& options, stelepb::Enrolment* state) {
  if (const int members = BootRecordIn(options.data_dir).members_size(); members > 1) {
    return BadStart(fmt::format(
        "--init: {} has the data of a cluster of {} members, which new CAs would split. Remove the "
        "flag, or restore a backup as a single member and invite the others",
        options.data_dir, members));
  }
  state->set_is_founding(LacksMemberData(options.data_dir));
  state->mutable_authorities()->set_lifetime_s(absl::ToInt64Seconds(options.cert_lifetime));
  return pki::NewAuthority(absl::Now(), state->mutable_authorities()->mutable_current(),
                           state->add_keys());
}

absl::StatusOr<stelepb::JoinResponse> AskJoinPort(const std::string& url,
                                                  const std::string& ca_file,
                                                  const stelepb::JoinRequest& request) {
  const TlsPolicy policy = {.name = "join",
                            .authorities = {"--join", ca_file},
                            .trusts_anybody = ca_file.empty(),
                            .server_name = pki::kMemberHostName};
  const auto tls = TlsLayer::Open(policy, TlsRole::kDialer);
  if (!tls.ok()) return tls.status();
  const auto bytes = CallOnce(PeerDialer(*tls, std::size_t{1} << 20U).To(url), kJoinPath,
                              request.SerializeAsString(), kJoinCallTimeout);
  if (!bytes.ok()) return bytes.status();
  stelepb::JoinResponse response;
  if (!response.ParseFromString(*bytes)) return absl::UnavailableError("malformed response");
  return response;
}

// One attempt.
absl::Status EnrolWith(const pki::Token& token, const Options& options, stelepb::Enrolment* state) {
  const std::string directory = PkiDirectory(options.data_dir);
  // The key is on the disk before the token is tied to it.
  const auto signing_request = pki::SigningRequestOfKeyFile(directory + "/peer.key");
  if (!signing_request.ok()) return signing_request.status();
  stelepb::JoinRequest request;
  request.set_kind(stelepb::JoinRequest::ENROL_MEMBER);
  request.set_signing_request(*signing_request);
  const std::uint64_t own_cluster = BootRecordIn(options.data_dir).cluster_id();
  std::uint64_t greeted_cluster = 0;
  const auto transport = [&](const std::string& url, const std::string& ca_file,
                             const stelepb::JoinRequest& sent) {
    if (!ca_file.empty() && own_cluster != 0 && own_cluster != greeted_cluster) {
      return absl::StatusOr<stelepb::JoinResponse>(BadStart(
          fmt::format("{} has the data of cluster {:x}, but the token is for cluster {:x}. Give "
                      "another --data-dir, or move this one away; the token is still unused",
                      options.data_dir, own_cluster, greeted_cluster)));
    }
    absl::StatusOr<stelepb::JoinResponse> response = AskJoinPort(url, ca_file, sent);
    if (response.ok()) greeted_cluster = response->authorities().cluster_id();
    return response;
  };
  const auto response = pki::Enrol(transport, options.join, token, request, directory);
  if (!response.ok()) return response.status();
  *state->mutable_authorities() = response->authorities();
  *state->mutable_keys() = response->keys();
  *state->mutable_peer_urls() = response->peer_urls();
  state->set_is_founding(false);
  return pki::WritePrivateFile(directory + kUsedTokenName, pki::DigestOf(token.Text()));
}

absl::Status EnrolFirstTime(const Options& options, const SecureStart& start,
                            stelepb::Enrolment* state) {
  if (options.join_token_file.empty()) {
    return BadStart("--join: needs --join-token-file; `stele member invite` prints both");
  }
  const absl::StatusOr<pki::Token> token = pki::ReadTokenFile(options.join_token_file);
  if (!token.ok()) return Prefix("--join-token-file: ", token.status());
  absl::Status logged;
  while (!start.give_up()) {
    const absl::Status status = EnrolWith(*token, options, state);
    if (!absl::IsUnavailable(status)) return Prefix("--join: ", status);
    if (std::exchange(logged, status) != status) {
      spdlog::warn("--join: {}; retrying. That member must run, and have --init or --join",
                   std::string(status.message()));
    }
    absl::SleepFor(absl::Milliseconds(250));
  }
  return absl::CancelledError("asked to stop");
}

// A member that was removed and has missed a rotation gets back in with a new token.
void EnrolAgainIfTokenIsNewer(const Options& options, stelepb::Enrolment* state) {
  if (options.join.empty() || options.join_token_file.empty() || options.join_token_file == "-") {
    return;
  }
  const absl::StatusOr<pki::Token> token = pki::ReadTokenFile(options.join_token_file);
  if (!token.ok() || token->authority_id == pki::IdOf(state->authorities().current())) return;
  // A start must not wait for other members because of a token that has done its work.
  const auto used = pki::ReadPrivateFile(PkiDirectory(options.data_dir) + kUsedTokenName);
  if (used.value_or("") == pki::DigestOf(token->Text())) return;
  const absl::Status status = EnrolWith(*token, options, state);
  if (!status.ok()) {
    spdlog::info("--join-token-file is not used: {}", std::string(status.message()));
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<MemberPki>> StartSecurely(Options* options,
                                                         const SecureStart& start) {
  const std::string directory = PkiDirectory(options->data_dir);
  if (!options->init && options->join.empty() &&
      (access((directory + "/state").c_str(), F_OK) != 0 || OwnTlsFlag(*options) != nullptr)) {
    const char* const useless = FirstSet({{"advertise", !options->advertise.empty()},
                                          {"join-token-file", !options->join_token_file.empty()}});
    if (useless == nullptr) return nullptr;
    return BadStart(fmt::format("--{}: needs --init or --join", useless));
  }
  if (absl::Status status = CheckSecureFlags(*options); !status.ok()) return status;
  storage::PosixFileSystem fs;
  const auto locked = DataDir::Open(&fs, options->data_dir);
  if (!locked.ok()) return locked.status();
  const absl::StatusOr<stelepb::Enrolment> stored = ReadEnrolment(directory);
  if (!stored.ok() && !absl::IsNotFound(stored.status())) return stored.status();
  stelepb::Enrolment state = stored.value_or(stelepb::Enrolment());
  const absl::StatusOr<pki::Address> address = OwnAddress(*options, state);
  if (!address.ok()) return address.status();
  state.set_address(address->Text());
  if (options->Given("name")) state.set_name(options->name);
  if (state.name().empty()) state.set_name(DefaultName(*address));
  options->name = state.name();
  std::vector<std::string> more_hosts = SetUrls(*address, options);

  absl::Status status = start.check_addresses(*options);
  if (!status.ok()) {
    return BadStart(fmt::format("{}; see --advertise", std::string(status.message())));
  }
  if (stored.ok()) {
    EnrolAgainIfTokenIsNewer(*options, &state);
  } else {
    status = options->init ? FoundAuthorities(*options, &state)
                           : EnrolFirstTime(*options, start, &state);
  }
  if (!status.ok()) return status;
  SetTlsFiles(directory, options);
  std::vector<std::string> peer_urls(state.peer_urls().begin(), state.peer_urls().end());
  if (!state.is_founding()) {
    for (const std::string& each : options->join) {
      peer_urls.push_back(pki::ParseAddress(each)->PeerUrl());
    }
  }
  ListKnownMembers(peer_urls, options);
  options->initial_cluster_state = state.is_founding() ? "new" : "existing";
  options->initial_cluster_token = pki::IdOf(state.authorities().current());
  return MemberPki::Open(directory, std::move(state), std::move(more_hosts));
}

std::string JoinListenAddress(const pki::Address& address) {
  return ParseUrl(ListenAddressOf(address).JoinUrl())->HostPort();
}

bool LacksMemberData(const std::string& data_dir) {
  storage::PosixFileSystem fs;
  return !HasEntries(&fs, data_dir + "/member/wal") && !fs.Exists(data_dir + "/member/store") &&
         !BootRecordIn(data_dir).has_repair();
}

void ListKnownMembers(const std::vector<std::string>& peer_urls, Options* options) {
  std::vector<std::string> own = options->initial_advertise_peer_urls;
  std::ranges::sort(own);
  options->initial_members = {{options->name, own}};
  for (const std::string& url : std::set(peer_urls.begin(), peer_urls.end())) {
    if (std::ranges::count(own, url) == 0) options->initial_members.push_back({"", {url}});
  }
}

}  // namespace stele::server
