#include "src/features/pki/secure_start.h"

#include <netdb.h>
#include <sys/socket.h>
#include <sys/utsname.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <set>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "fmt/format.h"
#include "spdlog/spdlog.h"
#include "src/base/descriptor.h"
#include "src/base/pki/authorities.h"
#include "src/base/prefix.h"
#include "src/base/status_macros.h"
#include "src/features/pki/former_flags.h"
#include "src/features/pki/obtain_authorities.h"
#include "src/server/flags/tls_options.h"
#include "src/server/start/used_directory.h"

namespace stele::server {
namespace {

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
  for (const char* flag : {OwnTlsFlag(options), OwnClusterFlag(options)}) {
    if (flag == nullptr) continue;
    return BadStart(fmt::format(
        "--{}: cannot be given to a member that is started with --init or --join; remove it. "
        "--advertise and --join give the addresses, and --adopt converts an existing cluster",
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

struct Route {
  std::string source;  // empty: there is none
  bool is_local = false;
};

std::string NumericHost(const sockaddr* address, socklen_t size) {
  std::array<char, NI_MAXHOST> host{};
  const int error =
      getnameinfo(address, size, host.data(), host.size(), nullptr, 0, NI_NUMERICHOST);
  return error == 0 ? host.data() : "";
}

// How this host reaches `other`. Sends nothing.
Route RouteTo(const pki::Address& other) {
  addrinfo hints = {};
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(other.host.c_str(), std::to_string(other.port).c_str(), &hints, &found) != 0) {
    return {};
  }
  const absl::Cleanup cleanup = [found] { freeaddrinfo(found); };
  const Descriptor probe(socket(found->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const int fd = probe.get();
  sockaddr_storage own = {};
  socklen_t size = sizeof(own);
  auto* const address = reinterpret_cast<sockaddr*>(&own);
  if (connect(fd, found->ai_addr, found->ai_addrlen) != 0 || getsockname(fd, address, &size) != 0) {
    return {};
  }
  const std::string source = NumericHost(address, size);
  return {source, source == NumericHost(found->ai_addr, found->ai_addrlen) ||
                      pki::Address{source}.IsLoopback()};
}

// The addresses of --join that are this host's. That of the last start is preferred.
std::set<std::string> ListedOwnAddresses(const Options& options, const std::string& last) {
  std::set<std::string> own;
  for (const std::string& member : options.join) {
    const pki::Address address = *pki::ParseAddress(member);
    if (RouteTo(address).is_local) own.insert(address.Text());
  }
  return own.contains(last) ? std::set{last} : own;
}

absl::StatusOr<pki::Address> OwnAddress(const Options& options, const stelepb::Enrolment& state) {
  std::string text = options.advertise;
  if (text.empty() && options.init) {
    const std::set<std::string> own = ListedOwnAddresses(options, state.address());
    if (own.size() > 1) {
      return BadStart(fmt::format(
          "--advertise: is needed, because this host has several addresses of --join: {}",
          fmt::join(own, ", ")));
    }
    if (!own.empty()) text = *own.begin();
  }
  if (text.empty()) text = state.address();
  for (const std::string& member : options.join) {
    if (text.empty()) text = RouteTo(*pki::ParseAddress(member)).source;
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

// Sets the member's name and address in `state`, and its URLs in `options`. `given` has the flags
// before DropFormerFlags. Adds further names for its certificate to `hosts`.
absl::Status PlaceMember(const Options& given, Options* options, stelepb::Enrolment* state,
                         std::vector<std::string>* hosts) {
  const bool adopts = given.adopt && (!state->has_authorities() || IsAdopting(*state));
  STELE_TRY_ASSIGN(const auto member, adopts ? FindAdoptingMember(given) : stelepb::MemberRecord());
  STELE_TRY_ASSIGN(const auto address,
                   adopts ? AddressForAdoption(given, member) : OwnAddress(*options, *state));
  state->set_address(address.Text());
  if (options->Given("name") || adopts) state->set_name(options->name);
  if (state->name().empty()) state->set_name(DefaultName(address));
  options->name = state->name();
  for (std::string& host : SetUrls(address, options)) hosts->push_back(std::move(host));
  if (adopts) KeepFormerPeerPort(given, member, options);
  for (const std::string& each : options->join) {
    const std::string url = pki::ParseAddress(each)->PeerUrl();
    if (url != address.PeerUrl()) options->join_peer_urls.push_back(url);
  }
  return absl::OkStatus();
}

void SetCluster(const stelepb::Enrolment& state, Options* options) {
  options->manages_certificates = true;
  if (state.authorities().is_adopted()) options->peer_server_name = pki::kMemberHostName;
  if (!IsAdopting(state)) options->former = nullptr;
  if (IsAdopting(state) && !options->adopt && !LacksMemberData(options->data_dir)) {
    spdlog::warn(
        "until all members have adopted managed TLS, this one needs --adopt and its former flags "
        "to reach the others");
  }
  std::set<std::string> urls(state.peer_urls().begin(), state.peer_urls().end());
  if (!state.is_founding()) {
    urls.insert(options->join_peer_urls.begin(), options->join_peer_urls.end());
  }
  std::vector<std::string> own = options->initial_advertise_peer_urls;
  std::ranges::sort(own);
  options->initial_members = {{options->name, own}};
  for (const std::string& url : urls) {
    if (!std::ranges::contains(own, url)) options->initial_members.push_back({"", {url}});
  }
  options->initial_cluster_token = pki::IdOf(state.authorities().current());
}

}  // namespace

absl::Status ErasedError() {
  return BadStart(
      "the member has been permanently removed from the cluster, and has erased its keys. To add "
      "this host again, move its data directory away, and start with --join and a token from "
      "`stele member invite`");
}

absl::StatusOr<Configuration> StartSecurely(Options options, const SecureStart& start) {
  const std::string directory = PkiDirectory(options.data_dir);
  const bool has_state = start.files->Exists(directory + "/state");
  if (options.adopt && !has_state) DeclineAdoptionOfTwo(&options);
  const bool has_own_tls = OwnTlsFlag(options) != nullptr && !options.adopt;
  if (!options.init && options.join.empty() && (!has_state || has_own_tls)) {
    const char* const useless = FirstSet({{"adopt", options.adopt},
                                          {"advertise", !options.advertise.empty()},
                                          {"join-token-file", !options.join_token_file.empty()}});
    if (useless == nullptr) return Configuration{std::move(options), nullptr};
    return BadStart(fmt::format("--{}: needs --init or --join", useless));
  }
  const Options given = options;
  std::vector<std::string> more_hosts;
  if (options.adopt) more_hosts = DropFormerFlags(&options);
  UsedDirectory data_dir(options.data_dir);
  STELE_TRY(CheckSecureFlags(options));
  STELE_TRY(data_dir.Lock());
  const absl::StatusOr<stelepb::Enrolment> stored = ReadEnrolment(directory);
  if (!stored.ok() && !absl::IsNotFound(stored.status())) return stored.status();
  stelepb::Enrolment state = stored.value_or(stelepb::Enrolment());
  if (state.is_erased() && !LacksMemberData(options.data_dir)) return ErasedError();
  state.clear_is_erased();
  STELE_TRY(PlaceMember(given, &options, &state, &more_hosts));
  absl::Status status = start.check_addresses(options);
  if (!status.ok()) {
    return BadStart(fmt::format("{}; see --advertise", std::string(status.message())));
  }
  status = ObtainAuthorities(options, start, &data_dir, &state);
  if (!status.ok()) return status;
  SetTlsFiles(directory, &options);
  SetCluster(state, &options);
  STELE_TRY_ASSIGN(auto pki,
                   MemberPki::Open(start.host, directory, std::move(state), std::move(more_hosts)));
  return Configuration{std::move(options), std::move(pki)};
}

std::string JoinListenAddress(const pki::Address& address) {
  return ParseUrl(ListenAddressOf(address).JoinUrl())->HostPort();
}

}  // namespace stele::server
