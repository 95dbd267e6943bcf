#include "src/command/session.h"

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "src/base/api_version.h"
#include "src/base/dns_srv.h"
#include "src/client/member_follower.h"
#include "src/client/retry.h"
#include "src/command/exit_status.h"
#include "src/command/password_prompt.h"
#include "src/command/terminal.h"

namespace stele::cli {
namespace {

const char* FormatName(Format format) {
  if (format == Format::kFields) return "fields";
  if (format == Format::kJson) return "json";
  return format == Format::kTable ? "table" : "protobuf";
}

constexpr char kLoginFailed[] = "etcdserver: authentication failed, invalid user ID or password";

// The value of the flag's variable, STELE_ before ETCDCTL_; null when neither is set. An empty
// variable counts as not set.
const char* FromEnvironment(const std::string& flag) {
  const std::string name = absl::StrReplaceAll(absl::AsciiStrToUpper(flag), {{"-", "_"}});
  for (const char* prefix : {"STELE_", "ETCDCTL_"}) {
    const char* value = std::getenv(absl::StrCat(prefix, name).c_str());
    if (value != nullptr && *value != '\0') return value;
  }
  return nullptr;
}

std::optional<OutputRelease> ChosenOutputRelease() {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment
  const char* const value = std::getenv("STELE_ETCDCTL_OUTPUT");
  const std::string name = value == nullptr ? "" : value;
  static_assert(std::string_view(server::kApiMinorVersion) == "3.7");
  if (name.empty() && server::BehaviorOf(program_invocation_name).reports_etcd_version) {
    return OutputRelease::k37;
  }
  if (name.empty() || name == "3.4" || name == "3.5") return OutputRelease::k34;
  if (name == "3.6") return OutputRelease::k36;
  return name == "3.7" ? std::optional(OutputRelease::k37) : std::nullopt;
}

absl::StatusOr<std::vector<std::string>> DiscoverEndpoints(const GlobalFlags& flags) {
  absl::StatusOr<std::vector<std::string>> urls =
      server::DiscoverUrls({.service = "etcd-client",
                            .suffix = flags.discovery_srv_name,
                            .domain = flags.discovery_srv,
                            .allow_partial = true});
  if (!urls.ok()) {
    return Failure(kExitError, absl::StrCat("--discovery-srv: ", urls.status().message(),
                                            "; correct DNS, or use --endpoints"));
  }
  std::erase_if(*urls, [&flags](const std::string& url) {
    if (flags.insecure_discovery || !url.starts_with("http://")) return false;
    std::fprintf(stderr, "ignoring discovered insecure endpoint \"%s\"\n", url.c_str());
    return true;
  });
  return urls;
}

}  // namespace

void GlobalFlags::Register(FlagSet& flags) {
  flags.Add("auth-jwt-token", &auth_jwt_token, "JWT to authenticate with, instead of --user");
  flags.Add("cacert", &cacert, "Verify server certificates against this CA bundle (PEM)");
  flags.Add("cert", &cert, "Client certificate (PEM)");
  flags.Add("command-timeout", &command_timeout, "Timeout for short-running commands");
  flags.Add("debug", &debug, "Accepted for compatibility with etcdctl; ignored");
  flags.Add("dial-timeout", &dial_timeout,
            "Timeout for connecting to an endpoint; 0 means no limit");
  flags.Add("discovery-srv", &discovery_srv, "Domain whose SRV records list the endpoints");
  flags.Shorthand('d');
  flags.Add("discovery-srv-name", &discovery_srv_name, "Service name for --discovery-srv");
  flags.Add("endpoints", &endpoints,
            "Comma-separated endpoints: host:port, or http, https, unix or unixs URLs");
  flags.Add("hex", &hex, "Print keys and values as hexadecimal escapes");
  flags.Add("insecure-discovery", &insecure_discovery, "Also use discovered endpoints without TLS");
  flags.Add("insecure-skip-tls-verify", &insecure_skip_tls_verify,
            "Do not verify server certificates (insecure)");
  flags.Add("insecure-transport", &insecure_transport,
            "Connect without TLS unless the endpoint or a certificate flag requires it");
  flags.Add("keepalive-time", &keepalive_time, "Send a keepalive ping after this idle time");
  flags.Add("keepalive-timeout", &keepalive_timeout,
            "Close the connection if a keepalive ping is not acknowledged in this time");
  flags.Add("key", &key, "Key of --cert (PEM)");
  flags.Add("max-recv-bytes", &max_recv_bytes,
            "Accepted for compatibility with etcdctl; there is no limit");
  flags.Add("max-request-bytes", &max_request_bytes,
            "Accepted for compatibility with etcdctl; the server's limit applies");
  flags.Add("password", &password, "Password of --user, which then holds only the name");
  flags.Add("tls-server-name", &tls_server_name,
            "Verify server certificates against this name, as behind a forwarded port");
  flags.Add("user", &user, "name[:password] of the user; prompts for a missing password");
  flags.Add("write-out", &write_out, "Output format: fields, json, protobuf, simple or table");
  flags.Shorthand('w');
  flags.LetLastValueWin(
      "auth-jwt-token cacert cert command-timeout dial-timeout discovery-srv discovery-srv-name "
      "keepalive-time keepalive-timeout key max-recv-bytes max-request-bytes password user "
      "write-out");
}

void GlobalFlags::RegisterConnection(FlagSet& flags) {
  Register(flags);
  for (const char* name : {"debug", "hex", "max-recv-bytes", "max-request-bytes", "write-out"}) {
    flags.Remove(name);
  }
}

absl::Status GlobalFlags::ReadEnvironment(const FlagSet& global, FlagSet& flags) {
  for (const Flag& flag : global.flags()) {
    const char* value = FromEnvironment(flag.name);
    if (value == nullptr) continue;
    absl::Status set = flags.SetDefault(flag.name, value);
    if (!set.ok()) {
      return absl::Status(set.code(),
                          absl::StrCat(std::string(set.message()), " (from the environment)"));
    }
  }
  return absl::OkStatus();
}

absl::Status GlobalFlags::Check() const {
  if (!FormatNamed(write_out)) return Failure(kExitBadFeature, "unsupported output format");
  if (!ChosenOutputRelease()) {
    return Failure(kExitBadArguments, "STELE_ETCDCTL_OUTPUT must be 3.4, 3.5, 3.6 or 3.7");
  }
  // Other errors would repeat these.
  if (absl::StrContains(cacert + cert + key, "-----BEGIN")) {
    return Failure(kExitBadArguments,
                   "--cacert, --cert and --key take the paths of files, and not their content");
  }
  for (const std::string& endpoint : endpoints) {
    if (absl::StrContains(endpoint, '@') && !endpoint.starts_with("unix")) {
      return Failure(kExitBadArguments, "an endpoint takes no user or password; give --user");
    }
  }
  if (cert.empty() != key.empty()) {
    return Failure(kExitBadArguments, cert.empty() ? "--key must be given with --cert"
                                                   : "--cert must be given with --key");
  }
  return absl::OkStatus();
}

client::TlsOptions GlobalFlags::Tls() const {
  return {.ca_file = cacert,
          .certificate_file = cert,
          .key_file = key,
          .skip_verify = insecure_skip_tls_verify,
          .for_bare_endpoints = !insecure_transport,
          .server_name =
              insecure_discovery || !tls_server_name.empty() ? tls_server_name : discovery_srv};
}

absl::Status GlobalFlags::PrepareForServers() {
  if (!discovery_srv.empty()) {
    absl::StatusOr<std::vector<std::string>> found = DiscoverEndpoints(*this);
    if (!found.ok()) return found.status();
    if (!found->empty()) endpoints = *std::move(found);
  }
  if (!auth_jwt_token.empty()) {
    // gRPC aborts on a header with other characters.
    absl::StripAsciiWhitespace(&auth_jwt_token);
    if (std::ranges::all_of(auth_jwt_token, absl::ascii_isgraph)) return absl::OkStatus();
    return Failure(kExitBadArguments, "--auth-jwt-token must be one line of ASCII without spaces");
  }
  return TakeUserOf(&user, &password);
}

absl::Status GlobalFlags::TakeUserOf(std::string* name, std::string* secret) {
  if (name->empty() || !secret->empty()) return absl::OkStatus();
  const std::size_t colon = name->find(':');
  if (colon != std::string::npos) {
    *secret = name->substr(colon + 1);
    name->resize(colon);
    return absl::OkStatus();
  }
  auto asked = AskPassword("Password: ");
  if (!asked.ok()) return asked.status();
  *secret = *std::move(asked);
  return absl::OkStatus();
}

Session::Session(const GlobalFlags& flags, std::string_view argv0)
    : flags_(flags),
      program_name_(server::ProgramNameOf(argv0)),
      format_(FormatNamed(flags.write_out).value_or(Format::kSimple)) {}

OutputRelease Session::output_release() {
  return ChosenOutputRelease().value_or(OutputRelease::k34);
}

absl::Status Session::Refuse(Format format) const {
  if (format_ != format) return absl::OkStatus();
  return Failure(kExitBadFeature,
                 absl::StrCat(FormatName(format), " not supported as output format"));
}

client::ClientOptions Session::Options(std::vector<std::string> endpoints) const {
  client::ClientOptions options;
  options.endpoints = std::move(endpoints);
  options.dial_timeout = flags_.dial_timeout;
  options.call_timeout = flags_.command_timeout;
  // Servers end connections that ping more often than every five seconds.
  options.keepalive_time = std::max(flags_.keepalive_time, absl::Seconds(10));
  options.keepalive_timeout = flags_.keepalive_timeout;
  options.tls = flags_.Tls();
  options.user = flags_.user;
  options.password = flags_.password;
  options.auth_token = flags_.auth_jwt_token;
  return options;
}

absl::StatusOr<client::Client*> Session::client() { return client({}); }

std::vector<std::string> Session::LearnedEndpoints() const {
  return follower_ == nullptr ? std::vector<std::string>() : follower_->learned();
}

absl::StatusOr<client::Client*> Session::client(const client::MemberMemory& memory) {
  if (client_ == nullptr) {
    client::ClientOptions options = Options(flags_.endpoints);
    auto made = client::Client::Create(options);
    // A Secret that was made from a file ends with a newline, which steled drops from its copy.
    if (made.ok() && options.password.ends_with('\n') &&
        (*made)->AuthStatus(call_options()).status().message() == kLoginFailed) {
      options.password.erase(options.password.find_last_not_of('\n') + 1);
      made = client::Client::Create(options);
    }
    if (!made.ok()) return Failure(kExitBadArguments, std::string(made.status().message()));
    client_ = *std::move(made);
    follower_ = std::make_shared<client::MemberFollower>(client_->connections(), memory);
  }
  return client_.get();
}

absl::StatusOr<std::unique_ptr<client::Client>> Session::ClientOf(
    const std::string& endpoint) const {
  return client::Client::Create(Options({endpoint}));
}

absl::StatusOr<std::unique_ptr<client::Client>> Session::ClientOf(
    std::vector<std::string> endpoints, client::TlsOptions tls, const std::string& user,
    const std::string& password) const {
  client::ClientOptions options = Options(std::move(endpoints));
  options.tls = std::move(tls);
  options.user = user;
  options.password = password;
  options.auth_token.clear();
  return client::Client::Create(options);
}

std::unique_ptr<Printer> Session::MakePrinter(bool values_only) const {
  return cli::MakePrinter(format_, {flags_.hex, values_only, output_release()});
}

void Session::Write(const std::string& text) { WriteText(stdout, text); }

absl::StatusOr<std::vector<std::string>> EndpointsToAsk(Session& session, bool whole_cluster) {
  if (!whole_cluster) return session.flags().endpoints;
  auto client = session.client();
  if (!client.ok()) return client.status();
  auto members = (*client)->MemberList(/*linearizable=*/true, session.call_options());
  if (!members.ok()) {
    const absl::Status failure = CallFailure(session, members.status());
    return Failure(kExitError, absl::StrCat("failed to fetch endpoints from the member list: ",
                                            std::string(failure.message())));
  }
  std::vector<std::string> endpoints;
  for (const auto& member : members->members()) {
    endpoints.insert(endpoints.end(), member.clienturls().begin(), member.clienturls().end());
  }
  return endpoints;
}

std::string ShortReason(const absl::Status& status) {
  if (client::IsOutOfServiceError(status)) {
    return "context deadline exceeded: the member is out of service";
  }
  if (absl::IsDeadlineExceeded(status)) return "context deadline exceeded";
  return std::string(status.message());
}

absl::Status CallFailure(const Session& session, const absl::Status& status) {
  const bool answered = !client::EndpointOf(status).empty();
  const std::string message(status.message());
  if (client::IsOutOfServiceError(status)) return Failure(kExitError, message);
  if (absl::IsDeadlineExceeded(status)) {
    return Failure(
        kExitError,
        absl::StrCat(
            "context deadline exceeded: no response from ",
            answered ? client::EndpointOf(status) : absl::StrJoin(session.flags().endpoints, ","),
            "; the cluster may have no leader (try `stele endpoint status`), or "
            "allow more time with --command-timeout"));
  }
  if (absl::IsUnavailable(status) && !answered) {
    return Failure(
        kExitError,
        absl::StrCat(message,
                     message.starts_with("TLS handshake")
                         ? "; check --cacert, --cert, --key and the endpoint"
                         : "; is steled running there? Name other members with --endpoints"));
  }
  // Who cannot log in is as if there was no server.
  const bool login_failed = message == kLoginFailed;
  return Failure(login_failed ? kExitBadConnection : kExitError, message);
}

}  // namespace stele::cli
