// stele cert issue, renew, status and forget.
#include <algorithm>
#include <iostream>
#include <memory>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/command/join_calls.h"
#include "src/command/listing.h"
#include "src/pki/private_file.h"
#include "src/pki/setting_names.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/survey.h"
#include "src/text/printable.h"

namespace stele::cluster {
namespace {

// Returns the user's roles.
absl::StatusOr<std::vector<std::string>> PrepareUser(const client::Caller& caller,
                                                     const std::string& name,
                                                     const std::vector<std::string>& roles) {
  client::Client& client = *caller.client;
  auto user = client.UserGet(name, caller.options);
  if (absl::StrContains(user.status().message(), "user name not found")) {
    const absl::Status added = client.UserAdd(name, std::nullopt, caller.options).status();
    if (!added.ok()) return added;
    user = etcdserverpb::AuthUserGetResponse();
  }
  if (!user.ok()) return user.status();
  std::vector<std::string> held(user->roles().begin(), user->roles().end());
  for (const std::string& role : roles) {
    if (std::ranges::count(held, role) > 0) continue;
    const absl::Status granted = client.UserGrantRole(name, role, caller.options).status();
    if (!granted.ok()) return granted;
    held.push_back(role);
  }
  return held;
}

class IssueCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("out", &files_.directory, "The directory for the files (default: ./USER)");
    flags.Add("role", &roles_, "Grant the user these roles");
    flags.AddDuration("ttl", &ttl_, "How long the certificate and each renewal of it are valid");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) {
    if (absl::Status checked = Check(arguments); !checked.ok()) return checked;
    const std::string& user = arguments[0];
    const absl::StatusOr<pki::Registry> registry = ReadRegistry(caller);
    if (!registry.ok()) return registry.status();
    if (absl::Status free = CheckDirectory(user); !free.ok()) return free;
    const auto roles = PrepareUser(caller, user, roles_);
    if (!roles.ok()) return roles.status();
    const absl::StatusOr<std::string> request = pki::SigningRequestOfKeyFile(files_.key());
    const auto key_id = request.ok() ? pki::KeyIdOfRequest(*request) : request;
    if (!key_id.ok()) return key_id.status();
    stelepb::ClientRecord record;
    record.set_user(user);
    record.set_lifetime_s(absl::ToInt64Seconds(ttl_));
    absl::Status status =
        PutSetting(caller, pki::kClientsPrefix + *key_id, record.SerializeAsString());
    if (status.ok()) {
      status = pki::WritePrivateFile(files_.ca(), pki::ClientBundle(registry->authorities));
    }
    if (!status.ok()) return status;
    const auto renewal =
        pki::RenewClient(client::AskJoinPort, session.flags().endpoints, files_, /*always=*/true);
    if (!renewal.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "no certificate from the join port (client port + 3): ", renewal.status().message()));
    }
    cli::Session::Write(
        absl::StrCat("Issued ", text::Printable(files_.certificate()), " to ", user,
                     ", valid until ", cli::OutputTime(renewal->certificate.expires),
                     "\nUse it with:   . ", pki::ShellWord(files_.environment()),
                     "\nRenew it with: stele cert renew ", pki::ShellWord(files_.directory), "\n"));
    if (roles->empty()) {
      cli::Warn(absl::StrCat(user, " has no role yet: run `stele user grant-role ",
                             pki::ShellWord(user), " ROLE`"));
    }
    return absl::OkStatus();
  }

 private:
  // A directory such as /etc/kubernetes/pki has another ca.crt, which must not be overwritten.
  absl::Status CheckDirectory(const std::string& user) const {
    const auto taken = [](const std::string& path, const std::string& why) {
      return absl::FailedPreconditionError(
          text::Printable(absl::StrCat(path, " ", why, "; give another --out")));
    };
    const auto ca = pki::Describe(pki::ReadPrivateFile(files_.ca()).value_or(""));
    const bool is_ours = ca.ok() && ca->name.starts_with(pki::kClientAuthorityName);
    for (const std::string& path : {files_.ca(), files_.certificate(), files_.environment()}) {
      if (!is_ours && pki::ReadPrivateFile(path).ok()) return taken(path, "is not Stele's file");
    }
    const auto old = pki::Describe(pki::ReadPrivateFile(files_.certificate()).value_or(""));
    if (!old.ok() || old->name == user) return absl::OkStatus();
    return taken(files_.certificate(), "is the certificate of " + old->name);
  }

  absl::Status Check(const cli::Arguments& arguments) {
    if (arguments.size() != 1) {
      return cli::Failure(cli::kExitBadArguments, "cert issue needs the name of one user");
    }
    const std::string& user = arguments[0];
    if (user.empty() || user.size() > 64 || user != text::Printable(user)) {
      return cli::Failure(cli::kExitBadArguments,
                          "the user's name must be 1 to 64 bytes of printable text");
    }
    if (files_.directory.empty() && (user.starts_with('.') || absl::StrContains(user, '/'))) {
      return cli::Failure(cli::kExitBadArguments, "this name needs --out");
    }
    if (files_.directory.empty()) files_.directory = "./" + user;
    while (files_.directory.size() > 1 && files_.directory.ends_with('/')) {
      files_.directory.pop_back();
    }
    return cli::BlameFlag("--ttl", pki::CheckLifetime(ttl_));
  }

  pki::ClientFiles files_;
  std::vector<std::string> roles_;
  absl::Duration ttl_ = absl::Hours(365 * 24);
};

absl::Status RenewDirectory(const cli::Session& session, const cli::Arguments& arguments,
                            bool watches) {
  if (arguments.size() != 1) {
    return cli::Failure(cli::kExitBadArguments, "cert renew needs one directory");
  }
  const pki::ClientFiles files{arguments[0]};
  if (const auto key = pki::ReadPrivateFile(files.key()); !key.ok()) {
    return cli::Failure(cli::kExitError, absl::StrCat(key.status().message(),
                                                      "; name a directory of `stele cert issue`"));
  }
  std::vector<std::string> members = session.flags().endpoints;
  if (members == cli::GlobalFlags().endpoints) members.clear();
  absl::Status logged;
  for (bool is_first = true;; is_first = false) {
    const auto renewal = pki::RenewClient(client::AskJoinPort, members, files);
    if (renewal.ok() && (renewal->is_new || is_first)) {
      cli::Session::Write(absl::StrCat(renewal->is_new ? "Renewed" : "Not due", ": valid until ",
                                       cli::OutputTime(renewal->certificate.expires), "\n"));
    }
    if (!watches || (!renewal.ok() && !absl::IsUnavailable(renewal.status()))) {
      return renewal.status();
    }
    if (std::exchange(logged, renewal.status()) != renewal.status() && !renewal.ok()) {
      cli::Warn(absl::StrCat(renewal.status().message(), "; retrying"));
    }
    absl::SleepFor(renewal.ok() ? pki::RenewalInterval(renewal->certificate.lifetime())
                                : absl::Seconds(1));
  }
}

cli::Runner PrepareRenew(cli::FlagSet& flags) {
  const auto watches = std::make_shared<bool>(false);
  flags.Add("watch", watches.get(), "Keep running, and renew whenever it is due");
  return [watches](cli::Session& session, const cli::Arguments& arguments) {
    return RenewDirectory(session, arguments, *watches);
  };
}

class CertStatusCommand {
 public:
  void Register(cli::FlagSet& /*flags*/) {}

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) {
    if (!arguments.empty()) {
      return cli::Failure(cli::kExitBadArguments, "cert status takes no arguments");
    }
    const absl::StatusOr<pki::Registry> registry = ReadRegistry(caller);
    if (!registry.ok()) return registry.status();
    const stelepb::Authorities& authorities = registry->authorities;
    AddAuthority(authorities.current(), "current");
    if (authorities.has_next()) AddAuthority(authorities.next(), "next");
    for (const status::MemberState& member : status::SurveyorOf(session).Run().members) {
      Add("member", status::NameOf(member),
          member.report ? std::min(member.report->client_certificate_end_ms(),
                                   member.report->peer_certificate_end_ms())
                        : 0,
          member.report ? "renews itself" : "does not answer");
    }
    for (const auto& [name, record] : registry->clients) {
      const char* state = pki::IsExpiring(record, absl::Now()) ? "expires soon" : "valid";
      if (pki::AwaitsRenewal(authorities, record, absl::Now())) state = "needs the next CA";
      if (absl::FromUnixMillis(record.expires_ms()) < absl::Now()) state = "expired";
      Add("client", record.user(), record.expires_ms(),
          record.expires_ms() == 0 ? "unused" : state);
    }
    if (authorities.step() != stelepb::Authorities::STABLE) {
      const absl::StatusOr<std::string> rotation = DescribeRotation(caller, *registry);
      if (!rotation.ok()) return rotation.status();
      std::cerr << "CA rotation, " << *rotation << "\n";
    }
    return cli::PrintListing(session, rows_, json_);
  }

 private:
  void AddAuthority(const stelepb::Authority& authority, const char* state) {
    const auto facts = pki::Describe(authority.client_certificate());
    Add("CA", pki::IdOf(authority), facts.ok() ? absl::ToUnixMillis(facts->expires) : 0, state);
  }

  void Add(const char* kind, const std::string& name, std::int64_t expires_ms, const char* state) {
    rows_.push_back({kind, name,
                     expires_ms == 0 ? "-" : cli::OutputTime(absl::FromUnixMillis(expires_ms)),
                     state});
    json_.push_back({{"kind", kind}, {"name", name}, {"expires_ms", expires_ms}, {"state", state}});
  }

  std::vector<text::Words> rows_ = {{"KIND", "NAME", "EXPIRES", "STATE"}};
  text::Json json_ = text::Json::array();
};

class ForgetCommand {
 public:
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                          const cli::Arguments& arguments) {
    if (arguments.size() != 1) {
      return cli::Failure(cli::kExitBadArguments, "cert forget needs the name of one user");
    }
    const std::string user = text::Printable(arguments[0]);
    const absl::StatusOr<pki::Registry> registry = ReadRegistry(caller);
    if (!registry.ok()) return registry.status();
    std::vector<std::string> names;
    for (const auto& [name, record] : registry->clients) {
      if (record.user() != arguments[0]) continue;
      // An agent could otherwise repeat its enrolment.
      for (const auto& [invite_name, invite] : registry->invites) {
        if (pki::kClientsPrefix + invite.used_by() == name) names.push_back(invite_name);
      }
      names.push_back(name);
    }
    if (names.empty()) {
      return absl::NotFoundError(user + " has no certificate; `stele cert status` lists them");
    }
    for (const std::string& name : names) {
      if (absl::Status removed = RemoveSetting(caller, name); !removed.ok()) return removed;
    }
    cli::Session::Write(absl::StrCat("The certificates of ", user,
                                     " will not be renewed. They work until they expire, unless ",
                                     "you run `stele user delete` or `stele cert rotate-ca`.\n"));
    return absl::OkStatus();
  }
};

}  // namespace

std::vector<cli::Command> CertCommands() {
  return {
      {"cert issue", "<user>", "Writes a key and a certificate for a user, and adds the user",
       "For a cluster that was started with `steled --init`.\n\n"
       "  stele cert issue alice --out alice/\n  stele cert issue kube-apiserver --role root\n",
       cli::Prepare<IssueCommand>},
      {"cert renew", "<directory>", "Renews the files of `cert issue` if they are due",
       "A certificate is due after half of its life, and during a CA rotation. This needs only "
       "the\n"
       "directory, and also works after the certificate has expired.\n",
       PrepareRenew, /*is_local=*/true},
      {"cert status", "", "Lists the CAs and certificates, and when they expire", "",
       cli::Prepare<CertStatusCommand>},
      {"cert forget", "<user>", "Stops renewing a user's certificates", "",
       cli::Prepare<ForgetCommand>},
  };
}

}  // namespace stele::cluster
