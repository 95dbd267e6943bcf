// stele cert issue and status.
#include <algorithm>
#include <iostream>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/managed_authority.h"
#include "src/base/pki/key_pair.h"
#include "src/base/pki/private_file.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/server_errors.h"
#include "src/command/join_calls.h"
#include "src/command/listing.h"
#include "src/command/result.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"
#include "src/stele/cluster/revocation.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/survey.h"

namespace stele::cluster {
namespace {

using Roles = std::set<std::string>;

std::string RolesText(const Roles& roles) {
  return (roles.size() == 1 ? "the role " : "the roles ") +
         text::Printable(absl::StrJoin(roles, ", "));
}

absl::Status CheckRolesExist(const client::Caller& caller, const Roles& roles) {
  for (const std::string& role : roles) {
    const absl::Status found = caller.client->RoleGet(role, caller.options).status();
    if (role == "root" || !absl::IsFailedPrecondition(found)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        found.message(),
        "; nothing was changed. `stele role list` shows the roles, and `stele role add ",
        cli::AsArgument(role), "` adds this one"));
  }
  return absl::OkStatus();
}

absl::Status AddUser(const client::Caller& caller, const std::string& user, const Roles& roles) {
  STELE_TRY(caller.client->UserAdd(user, std::nullopt, caller.options).status());
  AnnounceAtSource(caller, "the user " + user + " was added");
  for (const std::string& role : roles) {
    STELE_TRY(caller.client->UserGrantRole(user, role, caller.options).status());
    AnnounceAtSource(caller, "the role " + role + " was granted");
  }
  return absl::OkStatus();
}

class IssueCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("out", &files_.directory, "The directory for the files (default: ./USER)");
    flags.Add("role", &roles_, "The roles of a new user; an existing user must have them already");
    flags.Add("yes", &is_confirmed_, "Issue it although the user has more roles than --role names");
    flags.Shorthand('y');
    flags.AddDuration("ttl", &ttl_, "How long the certificate and each renewal of it are valid");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) {
    STELE_TRY(Check(arguments));
    const std::string& user = arguments[0];
    STELE_TRY_ASSIGN(const pki::Registry registry, ReadRegistry(caller));
    STELE_TRY(CheckDirectory(user));
    const auto known = caller.client->UserGet(user, caller.options);
    if (!known.ok() && !client::IsUserNotFound(known.status())) return known.status();
    const Roles roles = known.ok() ? Roles(known->roles().begin(), known->roles().end())
                                   : Roles(roles_.begin(), roles_.end());
    STELE_TRY(known.ok() ? CheckHeldRoles(user, roles) : CheckRolesExist(caller, roles));
    if (!roles.empty()) std::cerr << "The certificate has " << RolesText(roles) << ".\n";
    // This creates the key, so a directory that cannot be written fails before the user is added.
    STELE_TRY(pki::SigningRequestOfKeyFile(files_.key()).status());
    if (!known.ok()) {
      STELE_TRY(RevokeIfDeleted(caller, registry, user).status());
      STELE_TRY(AddUser(caller, user, roles));
    }
    STELE_TRY_ASSIGN(const std::string key, RegisterKey(caller, user));
    STELE_TRY(pki::WritePrivateFile(files_.ca(), pki::ClientBundle(registry.authorities)));
    const auto renewal = pki::RenewClient(client::AskJoinPort, session.flags().endpoints, files_,
                                          {.registered_key = key});
    if (!renewal.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "no certificate from the join port (client port + 3): ", renewal.status().message()));
    }
    Print(roles, known.ok() ? Roles() : roles, renewal->certificate);
    if (const auto auth = caller.client->AuthStatus(caller.options);
        auth.ok() && !auth->enabled()) {
      cli::Warn("authentication is off, so this certificate can do anything; see `stele status`" +
                std::string(SharesUsersWithSource(caller).value_or(true)
                                ? ""
                                : ", or run `stele cluster auth on`"));
    }
    return absl::OkStatus();
  }

 private:
  // All certificates of a user have its roles, so --role can neither add one nor leave one out.
  absl::Status CheckHeldRoles(const std::string& user, const Roles& held) const {
    const auto is_held = [&held](const std::string& role) { return held.contains(role); };
    if (const auto lacking = std::ranges::find_if_not(roles_, is_held); lacking != roles_.end()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "nothing was changed: the user ", user, " exists without ", RolesText({*lacking}),
          ". Name another user, or give the role to all its certificates with `stele user "
          "grant-role ",
          cli::AsArgument(user), " ", cli::AsArgument(*lacking), "`"));
    }
    if (roles_.empty() || is_confirmed_ || held == Roles(roles_.begin(), roles_.end())) {
      return absl::OkStatus();
    }
    return absl::FailedPreconditionError(
        absl::StrCat("nothing was changed: each certificate of ", user, " has ", RolesText(held),
                     ". For fewer rights, name another user; otherwise leave --role out"));
  }

  void Print(const Roles& roles, const Roles& added,
             const pki::CertificateFacts& certificate) const {
    const std::string& user = certificate.name;
    cli::PrintResult(
        absl::StrCat("Issued ", text::Printable(files_.certificate()), " to ", user,
                     ", valid until ", cli::OutputTime(certificate.expires), "\nUse it with:   . ",
                     pki::ShellWord(files_.environment()), "\nRenew it with: stele cert renew ",
                     pki::ShellWord(files_.directory), "\n"),
        {{"user", user},
         {"id", certificate.client.id},
         {"directory", files_.directory},
         {"expires_ms", absl::ToUnixMillis(certificate.expires)},
         {"roles", roles},
         {"added_roles", added}});
    if (!roles.empty()) return;
    cli::Warn(
        absl::StrCat(user,
                     " has no role yet: run `stele role add ROLE`, `stele role grant-permission "
                     "ROLE readwrite --prefix PREFIX` and `stele user grant-role ",
                     cli::AsArgument(user), " ROLE`"));
  }

  // Returns the key. A directory in use keeps its ID, so that its copies stay valid. The key of a
  // certificate that was revoked or forgotten is never used again.
  absl::StatusOr<std::string> RegisterKey(const client::Caller& caller,
                                          const std::string& user) const {
    STELE_TRY_ASSIGN(const pki::Registry registry, ReadRegistry(caller));
    STELE_TRY_ASSIGN(const pki::KeyPair pair, pki::ReadKeyPair(files_.stem()));
    const auto found = pki::FindClient(registry, pki::IdOfKey(pair.key), pair.certificate);
    const bool is_in_use =
        found.ok() && registry.clients.at(pki::kClientsPrefix + *found).user() == user;
    if (is_in_use) {
      cli::Warn("the directory keeps its key and ID; for another host, give another --out");
    }
    const bool is_unused = absl::IsNotFound(found.status()) && pair.certificate.empty();
    absl::StatusOr<std::string> key = is_in_use || is_unused ? pair.key : pki::NewKey();
    if (!key.ok()) return key;
    const std::string key_id = pki::IdOfKey(*key);
    const std::string id = is_in_use ? *found : key_id;
    stelepb::ClientRecord record;
    record.set_user(user);
    record.set_lifetime_s(absl::ToInt64Seconds(ttl_));
    if (key_id != id) record.set_key_id(key_id);
    STELE_TRY(PutSetting(caller, pki::kClientsPrefix + id, record.SerializeAsString()));
    return key;
  }

  // A directory such as /etc/kubernetes/pki has another ca.crt, which must not be overwritten.
  absl::Status CheckDirectory(const std::string& user) const {
    const auto taken = [](const std::string& path, const std::string& why) {
      return absl::FailedPreconditionError(
          text::Printable(absl::StrCat(path, " ", why, "; give another --out")));
    };
    const auto ca = pki::Describe(pki::ReadPrivateFile(files_.ca()).value_or(""));
    const bool is_ours = ca.ok() && ca->name.starts_with(server::kClientAuthorityName);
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
  bool is_confirmed_ = false;
  absl::Duration ttl_ = absl::Hours(365 * 24);
};

class CertStatusCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("ids", &lists_ids_, "Show the column ID also if the output is not a terminal");
    flags.Add("revoked", &lists_revoked_, "Also list the revoked certificates");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) {
    STELE_TRY_ASSIGN(const pki::Registry registry, ReadRegistry(caller));
    const stelepb::Authorities& authorities = registry.authorities;
    AddAuthority(authorities.current(), "current");
    if (authorities.has_next()) AddAuthority(authorities.next(), "next");
    for (const status::MemberState& member : status::SurveyorOf(session).Run().members) {
      const auto root = registry.root_certificate_ids.find(
          pki::MemberSetting(pki::kConfirmationsPrefix, member.id));
      Add("member", status::NameOf(member),
          member.report ? std::min(member.report->client_certificate_end_ms(),
                                   member.report->peer_certificate_end_ms())
                        : 0,
          member.report ? "renews itself" : "does not answer",
          root == registry.root_certificate_ids.end() ? "" : root->second);
    }
    AddClients(registry);
    if (authorities.step() != stelepb::Authorities::STABLE) {
      STELE_TRY_ASSIGN(const std::string rotation, DescribeRotation(caller, registry));
      std::cerr << "CA rotation, " << rotation << "\n";
    }
    // Scripts may take the state for the last column.
    if (!lists_ids_ && !lists_revoked_ && !cli::OutputIsTerminal()) {
      for (text::Strings& row : rows_) row.pop_back();
    }
    return cli::PrintListing(session, rows_, json_);
  }

 private:
  void AddClients(const pki::Registry& registry) {
    for (const auto& [name, record] : registry.clients) {
      const std::string id = pki::IdOfClientSetting(name);
      if (registry.revoked.ids.contains(id)) continue;
      const char* state = pki::IsExpiring(record, absl::Now()) ? "expires soon" : "valid";
      if (pki::AwaitsRenewal(registry.authorities, record, absl::Now())) {
        state = "needs the next CA";
      }
      if (absl::FromUnixMillis(record.expires_ms()) < absl::Now()) state = "expired";
      Add("client", record.user(), record.expires_ms(), record.expires_ms() == 0 ? "unused" : state,
          id);
    }
    for (const auto& [name, revocation] : registry.revocations) {
      if (!lists_revoked_ || !name.starts_with(pki::kRevokedIdsPrefix)) continue;
      Add("client", revocation.user(), 0, "revoked", name.substr(name.rfind('/') + 1));
    }
  }

  void AddAuthority(const stelepb::Authority& authority, const char* state) {
    const auto facts = pki::Describe(authority.client_certificate());
    Add("CA", pki::IdOf(authority), facts.ok() ? absl::ToUnixMillis(facts->expires) : 0, state);
  }

  void Add(const char* kind, const std::string& name, std::int64_t expires_ms, const char* state,
           const std::string& id = "") {
    rows_.push_back({kind, name,
                     expires_ms == 0 ? "-" : cli::OutputTime(absl::FromUnixMillis(expires_ms)),
                     state, id.empty() ? "-" : id});
    json_.push_back(
        {{"kind", kind}, {"name", name}, {"expires_ms", expires_ms}, {"state", state}, {"id", id}});
  }

  std::vector<text::Strings> rows_ = {{"KIND", "NAME", "EXPIRES", "STATE", "ID"}};
  bool lists_revoked_ = false;
  bool lists_ids_ = false;
  text::Json json_ = text::Json::array();
};

}  // namespace

std::vector<cli::Command> CertCommands() {
  return {
      {"cert issue", "<user>", "Writes a key and a certificate for a user, and adds the user",
       "For a cluster that was started with `steled --init`. A certificate has all roles of its\n"
       "user. The command never changes those of a user that exists.\n\n"
       "  stele cert issue alice --out alice/\n  stele cert issue kube-apiserver --role root\n",
       cli::Prepare<IssueCommand>},
      {"cert status", "", "Lists the CAs and certificates, and when they expire", "",
       cli::Prepare<CertStatusCommand>},
  };
}

}  // namespace stele::cluster
