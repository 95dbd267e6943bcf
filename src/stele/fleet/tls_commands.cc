// stele fleet tls.
#include <algorithm>
#include <cstdlib>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/pem_text.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"
#include "src/client/boot_time.h"
#include "src/command/exit_status.h"
#include "src/command/poll.h"
#include "src/command/records/client_calls.h"
#include "src/command/result.h"
#include "src/command/system/ipv4.h"
#include "src/fleet/model/json_record.h"
#include "src/fleet/model/keys.h"
#include "src/fleet/model/text.h"
#include "src/fleet/model/validation.h"
#include "src/fleet/scheduler/succession.h"
#include "src/fleet/tls/pem.h"
#include "src/stele/fleet/commands.h"
#include "src/stele/fleet/domains.h"

namespace stele::fleet {
namespace {

constexpr char kLetsEncrypt[] = "https://acme-v02.api.letsencrypt.org/directory";

absl::Status TlsFailure(const std::string& text) {
  return cli::Failure(cli::kExitError, Printable(text));
}

// Prints `text`, or `json` with the revision that the hosts then have to reach.
absl::Status ChangeTlsRecords(cli::Session& session, std::vector<Write> writes,
                              const std::string& text, Json json) {
  writes.push_back({kTlsChangeKey, ""});
  if (!std::ranges::all_of(writes,
                           [&session](const Write& each) { return MayWrite(session, each.key); })) {
    return TlsFailure(
        absl::StrCat("permission denied: this needs permission to write ", kTlsPrefix));
  }
  for (const Write& write : writes) {
    STELE_TRY_ASSIGN(const Outcome outcome, CommitFor(session, {{}, {write}}));
    json["revision"] = outcome.revision;
  }
  cli::PrintResult(text, json);
  return absl::OkStatus();
}

absl::StatusOr<std::string> ReadPemFile(const char* flag, const std::string& path) {
  const absl::StatusOr<std::string> text = text::ReadTextFile(path);
  if (text.ok()) return *text;
  return BadArguments(Printable(absl::StrCat(flag, ": ", path, " ", text.status().message())));
}

// The ID of the secret key that all hosts with a network have.
absl::StatusOr<std::string> CommonKeyId(const FleetState& state) {
  const Host* first = nullptr;
  for (const auto& [name, stored] : state.hosts) {
    if (!stored.host || !stored.host->network_problem.empty()) continue;
    if (stored.host->key_id.empty()) {
      return TlsFailure(absl::StrCat(
          "the agent of ", name,
          " has no --secret-key, which protects the keys of certificates. "
          "Make one with `openssl rand -hex 32 > FILE`, and give the same to all agents"));
    }
    if (first == nullptr) first = &*stored.host;
    if (first->key_id == stored.host->key_id) continue;
    return TlsFailure(absl::StrCat("the agents of ", first->name, " and ", name,
                                   " have different secret keys; give the same to all"));
  }
  if (first == nullptr) {
    return TlsFailure("no host with a container network is up; see `stele fleet hosts`");
  }
  return first->key_id;
}

// lego may have been installed a moment ago, so the agents are asked to look again.
absl::Status RequireLego(cli::Session& session, FleetState state, const std::string& key_id) {
  if (HasOrderingHost(state, key_id)) return absl::OkStatus();
  CommitTransaction(**session.client(), {{}, {{kNetworkTestKey, ""}}}).IgnoreError();
  for (const cli::Poll poll(absl::Milliseconds(300), absl::Seconds(8)); poll.Wait();) {
    const absl::StatusOr<Changes> snapshot = ReadSnapshot(**session.client(), kRoot);
    if (snapshot.ok()) state.Apply(*snapshot);
    if (HasOrderingHost(state, key_id)) return absl::OkStatus();
  }
  return TlsFailure(
      "no host has lego, which orders the certificates; run `apt install lego` on them");
}

// Ends the pauses after failures.
std::vector<Write> RetriesOf(const FleetState& state, const Strings& domains) {
  std::vector<Write> writes;
  for (const auto& [domain, order] : state.tls.orders) {
    const bool is_running =
        order.is_running && state.hosts.contains(order.host) && absl::Now() < order.retry_at;
    if (!is_running && (domains.empty() || IsAmong(domain, domains))) {
      writes.push_back({kOrdersPrefix + domain, std::nullopt});
    }
  }
  return writes;
}

struct EnableFlags {
  std::string email;
  std::string acme;
  std::string acme_ca;
  Strings proxies;
  bool proxy_protocol = false;
  WaitFlags wait;
  const cli::FlagSet* set = nullptr;

  void Register(cli::FlagSet& flags) {
    set = &flags;
    flags.Add("email", &email, "Contact for the CA");
    flags.Add("acme", &acme, "URL of the CA's ACME directory (default Let's Encrypt), or none");
    flags.Add("acme-ca", &acme_ca, "File with the CA that verifies that URL, if the hosts lack it");
    flags.Add("trusted-proxy", &proxies,
              "Address or network of a load balancer whose X-Forwarded headers count, or none");
    flags.Add("proxy-protocol", &proxy_protocol,
              "The trusted proxies send the PROXY protocol instead");
    wait.Register(flags);
  }

  // What is not given stays as it is.
  absl::StatusOr<TlsSettings> AppliedTo(TlsSettings settings) const {
    if (!email.empty()) settings.email = email;
    if (!acme.empty() && acme != settings.acme) settings.acme_ca.clear();
    if (!acme.empty()) settings.acme = acme == "none" ? "" : acme;
    if (!acme_ca.empty()) {
      STELE_TRY_ASSIGN(const std::string text, ReadPemFile("--acme-ca", acme_ca));
      settings.acme_ca = server::CanonicalPem(text);
      if (settings.acme_ca.find("CERTIFICATE") == std::string::npos ||
          settings.acme_ca.find("PRIVATE KEY") != std::string::npos) {
        return BadArguments("--acme-ca needs a file with certificates in PEM, and no key");
      }
    }
    if (!proxies.empty()) settings.trusted_proxies.clear();
    for (const std::string& proxy : proxies) {
      if (proxy != "none") {
        settings.trusted_proxies.push_back(Ipv4::Parse(proxy) ? proxy + "/32" : proxy);
      }
    }
    if (set->IsGiven("proxy-protocol") || settings.trusted_proxies.empty()) {
      settings.proxy_protocol = proxy_protocol;
    }
    if (const absl::Status valid = Validate(settings); !valid.ok()) {
      return BadArguments(valid.message());
    }
    return settings;
  }
};

absl::Status RunEnable(const EnableFlags& flags, cli::Session& session, const FleetState& state,
                       const Strings& arguments) {
  if (!arguments.empty()) {
    return BadArguments("enable takes no argument; it applies to all domains");
  }
  absl::StatusOr<TlsSettings> settings =
      flags.AppliedTo(state.tls.settings.value_or(TlsSettings{.acme = kLetsEncrypt}));
  absl::Status status = settings.status();
  if (status.ok() && !settings->acme.empty()) {
    const absl::StatusOr<std::string> key_id = CommonKeyId(state);
    status = key_id.ok() ? RequireLego(session, state, *key_id) : key_id.status();
    settings->key_id = key_id.value_or("");
  }
  if (!status.ok()) return status;
  std::vector<Write> writes = RetriesOf(state, {});
  writes.insert(writes.begin(), {kTlsSettingsKey, Encode(*settings)});
  status = ChangeTlsRecords(session, writes,
                            settings->acme.empty()
                                ? "The settings are saved. No certificates are ordered.\n"
                                : absl::StrCat("Domains get their certificates from ",
                                               settings->acme, ", under its terms of service.\n"),
                            {{"result", "enabled"},
                             {"acme", settings->acme},
                             {"email", settings->email},
                             {"trusted_proxies", settings->trusted_proxies},
                             {"proxy_protocol", settings->proxy_protocol}});
  if (!status.ok()) return status;
  return AwaitCertificates(session, flags.wait, [](const DomainState&) { return true; });
}

absl::Status RunDisable(const WaitFlags& flags, cli::Session& session, const FleetState& state,
                        const Strings& arguments) {
  if (!arguments.empty()) return BadArguments("disable takes no argument");
  std::vector<Write> writes = {{kTlsSettingsKey, std::nullopt}};
  for (const auto& [domain, order] : state.tls.orders) {
    writes.push_back({kOrdersPrefix + domain, std::nullopt});
  }
  for (const auto& [domain, certificate] : state.tls.certificates) {
    if (!certificate.acme.empty()) writes.push_back({kCertificatesPrefix + domain, std::nullopt});
  }
  STELE_TRY(ChangeTlsRecords(session, writes,
                             "The settings and the ordered certificates are removed.\n",
                             {{"result", "disabled"}}));
  return AwaitCertificates(session, flags, [](const DomainState&) { return true; });
}

absl::StatusOr<Strings> DomainNames(Strings names) {
  if (names.empty()) {
    return BadArguments("give the name of a domain; `stele fleet domains` lists them");
  }
  for (std::string& name : names) {
    absl::AsciiStrToLower(&name);
    if (const absl::Status valid = ValidateDomainName(name); !valid.ok()) {
      return BadArguments(valid.message());
    }
  }
  return names;
}

absl::Status AwaitNames(cli::Session& session, const WaitFlags& flags, const Strings& names) {
  return AwaitCertificates(session, flags, [&names](const DomainState& domain) {
    const std::string parent =
        domain.name.substr(std::min(domain.name.find('.'), domain.name.size()));
    return IsAmong(domain.name, names) || IsAmong("*" + parent, names);
  });
}

struct AddFlags {
  std::string certificate;
  std::string key;
  std::string secret_key;
  WaitFlags wait;

  void Register(cli::FlagSet& flags) {
    flags.Add("cert-file", &certificate, "File with the certificate and its intermediate CAs");
    flags.Add("key-file", &key, "File with its private key (default: the same file)");
    flags.Add("secret-key", &secret_key, "File with the agents' secret key (or STELE_SECRET_KEY)");
    wait.Register(flags);
  }

  absl::StatusOr<SecretKey> ReadSecret(const FleetState& state) const {
    const char* variable = std::getenv("STELE_SECRET_KEY");  // NOLINT(concurrency-mt-unsafe)
    const std::string path = secret_key.empty() && variable != nullptr ? variable : secret_key;
    STELE_TRY_ASSIGN(const std::string key_id, CommonKeyId(state));
    if (path.empty()) return BadArguments("give the agents' secret key with --secret-key");
    absl::StatusOr<SecretKey> secret = SecretKey::Read(path);
    if (!secret.ok()) return BadArguments(secret.status().message());
    if (secret->id() != key_id) return TlsFailure(path + " is not the secret key of the agents");
    return secret;
  }
};

absl::Status RunAdd(const AddFlags& flags, cli::Session& session, const FleetState& state,
                    const Strings& arguments) {
  STELE_TRY_ASSIGN(const Strings names, DomainNames(arguments));
  if (flags.certificate.empty()) return BadArguments("give the certificate with --cert-file");
  const absl::StatusOr<std::string> chain = ReadPemFile("--cert-file", flags.certificate);
  const absl::StatusOr<std::string> key =
      flags.key.empty() ? chain : ReadPemFile("--key-file", flags.key);
  const absl::StatusOr<SecretKey> secret = flags.ReadSecret(state);
  for (const absl::Status& status : {chain.status(), key.status(), secret.status()}) {
    if (!status.ok()) return status;
  }
  std::vector<Write> writes;
  std::string lines;
  bool is_trusted = false;
  absl::Time expires;
  for (const std::string& name : names) {
    const absl::StatusOr<Certificate> sealed =
        tls::SealCertificate(*chain, *key, name, *secret, &is_trusted);
    if (!sealed.ok()) {
      return cli::Failure(cli::kExitInvalidInput, std::string(sealed.status().message()));
    }
    expires = sealed->not_after;
    const std::string until = cli::OutputTime(expires);
    if (absl::Now() < sealed->not_before || absl::Now() > sealed->not_after) {
      return cli::Failure(cli::kExitInvalidInput,
                          absl::StrCat("the certificate, with its chain, is valid only from ",
                                       cli::OutputTime(sealed->not_before), " to ", until));
    }
    writes.push_back({kCertificatesPrefix + name, Encode(*sealed)});
    absl::StrAppend(&lines, name, " has your certificate, which expires at ", until, "\n");
  }
  STELE_TRY(
      ChangeTlsRecords(session, writes, lines,
                       {{"result", "added"}, {"domains", names}, {"expires", ToJson(expires)}}));
  if (!is_trusted) {
    cli::Warn(
        "this machine's CAs do not verify it. Unless its CA is private, clients will refuse it; "
        "add the file that has the intermediate CAs too, often fullchain.pem");
  }
  return AwaitNames(session, flags.wait, names);
}

absl::Status RunTlsRemove(const WaitFlags& flags, cli::Session& session, const FleetState& state,
                          const Strings& arguments) {
  STELE_TRY_ASSIGN(const Strings names, DomainNames(arguments));
  std::vector<Write> writes;
  std::string lines;
  for (const std::string& name : names) {
    if (state.tls.RevisionOf(kCertificatesPrefix + name) == 0) {
      return TlsFailure("there is no certificate under the name " + name);
    }
    writes.push_back({kCertificatesPrefix + name, std::nullopt});
    lines += name + ": the certificate is removed\n";
  }
  STELE_TRY(ChangeTlsRecords(session, writes, lines, {{"result", "removed"}, {"domains", names}}));
  return AwaitNames(session, flags, names);
}

absl::Status RunRetry(const WaitFlags& flags, cli::Session& session, const FleetState& state,
                      const Strings& arguments) {
  STELE_TRY_ASSIGN(const Strings names, DomainNames(arguments));
  const std::vector<DomainState> domains = DomainStates(state, absl::Now());
  for (const std::string& name : names) {
    const auto domain = std::ranges::find(domains, name, &DomainState::name);
    if (domain == domains.end() || domain->state == "http" || domain->state == "passed") {
      return TlsFailure("no certificate is ordered for " + name + "; see `stele fleet domains`");
    }
  }
  STELE_TRY(ChangeTlsRecords(session, RetriesOf(state, names), "",
                             {{"result", "retried"}, {"domains", names}}));
  return AwaitNames(session, flags, names);
}

}  // namespace

std::vector<cli::Command> TlsCommands() {
  return {{"fleet tls enable", "", "Serves all domains with HTTPS, and renews their certificates",
           "  stele fleet tls enable --email admin@example.com\n"
           "  stele fleet tls enable --acme none --trusted-proxy 10.0.0.0/24\n"
           "\n"
           "It accepts the CA's terms of service. Run it again to change a setting.\n",
           OnFleet(RunEnable)},
          {"fleet tls disable", "", "Removes the settings and the certificates that were ordered",
           "", OnFleet(RunDisable)},
          {"fleet tls add", "<domain>...", "Serves domains with a certificate of your own",
           "  stele fleet tls add '*.example.com' --cert-file fullchain.pem --key-file key.pem\n",
           OnFleet(RunAdd)},
          {"fleet tls rm", "<domain>...", "Removes the certificates of domains",
           "After `fleet tls enable`, new ones are ordered.\n", OnFleet(RunTlsRemove)},
          {"fleet tls retry", "<domain>...", "Repeats failed orders now", "", OnFleet(RunRetry)}};
}

}  // namespace stele::fleet
