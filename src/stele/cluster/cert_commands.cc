// stele cert issue and status.
#include <unistd.h>

#include <algorithm>
#include <iostream>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/managed_authority.h"
#include "src/base/pki/key_pair.h"
#include "src/base/pki/private_file.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/server_errors.h"
#include "src/command/confirm.h"
#include "src/command/join_calls.h"
#include "src/command/listing.h"
#include "src/command/result.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"
#include "src/stele/cluster/revocation.h"
#include "src/stele/cluster/role_change.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/survey.h"

namespace stele::cluster {
namespace {

absl::Status PrepareUser(const client::Caller& caller, const RoleChange& change, bool exists) {
  client::Client& client = *caller.client;
  if (!exists) {
    STELE_TRY(client.UserAdd(change.user, std::nullopt, caller.options).status());
    AnnounceAtSource(caller, "the user " + change.user + " was added");
  }
  for (const std::string& role : change.added) {
    STELE_TRY(client.UserGrantRole(change.user, role, caller.options).status());
    AnnounceAtSource(caller, "the role " + role + " was granted");
  }
  return absl::OkStatus();
}

// An expired certificate counts, because it can renew itself.
std::vector<std::string> UnrevokedIdsOf(const pki::Registry& registry, const std::string& user) {
  std::vector<std::string> ids = CertificateIdsOf(registry, user);
  std::erase_if(ids,
                [&registry](const std::string& id) { return registry.revoked.ids.contains(id); });
  return ids;
}

class IssueCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("out", &files_.directory, "The directory for the files (default: ./USER)");
    flags.Add("role", &roles_, "Grant the user these roles, and so all its certificates");
    flags.Add("yes", &is_confirmed_,
              "Do not ask if a certificate gets more roles than --role names");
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
    // The certificates of a deleted user are revoked below.
    const RoleChange change =
        known.ok() ? PlanRoleChange(user, {known->roles().begin(), known->roles().end()}, roles_,
                                    UnrevokedIdsOf(registry, user))
                   : PlanRoleChange(user, {}, roles_, {});
    STELE_TRY(Announce(caller, change, known.ok()));
    // This creates the key, so a directory that cannot be written fails before any role changes.
    STELE_TRY(pki::SigningRequestOfKeyFile(files_.key()).status());
    const absl::StatusOr<bool> is_new_user = RevokeIfDeleted(caller, registry, user);
    if (!is_new_user.ok()) return is_new_user.status();
    STELE_TRY(PrepareUser(caller, change, known.ok()));
    STELE_TRY_ASSIGN(const std::string key, RegisterKey(caller, user));
    STELE_TRY(pki::WritePrivateFile(files_.ca(), pki::ClientBundle(registry.authorities)));
    const auto renewal = pki::RenewClient(client::AskJoinPort, session.flags().endpoints, files_,
                                          {.registered_key = key});
    if (!renewal.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "no certificate from the join port (client port + 3): ", renewal.status().message()));
    }
    Print(change, renewal->certificate);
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
  // Before anything is changed.
  absl::Status Announce(const client::Caller& caller, const RoleChange& change,
                        bool user_exists) const {
    for (const std::string& role : change.added) {
      const absl::Status found = caller.client->RoleGet(role, caller.options).status();
      if (role == "root" || !absl::IsFailedPrecondition(found)) continue;
      return absl::FailedPreconditionError(absl::StrCat(
          found.message(),
          "; nothing was changed. `stele role list` shows the roles, and `stele role add ",
          cli::AsArgument(role), "` adds this one"));
    }
    std::cerr << RoleChangeText(change);
    if (user_exists && !change.added.empty()) {
      std::cerr << "If `cert forget` was ever run for " << change.user
                << ", the certificates that it left valid have these roles too.\n";
    }
    const bool asks = change.is_surprising() && !is_confirmed_ && cli::HasTerminal() &&
                      isatty(STDERR_FILENO) == 1;
    if (!asks || cli::IsAnsweredWithYes("Issue it?")) return absl::OkStatus();
    return absl::CancelledError("nothing was changed");
  }

  void Print(const RoleChange& change, const pki::CertificateFacts& certificate) const {
    cli::PrintResult(
        absl::StrCat("Issued ", text::Printable(files_.certificate()), " to ", change.user,
                     ", valid until ", cli::OutputTime(certificate.expires), "\nUse it with:   . ",
                     pki::ShellWord(files_.environment()), "\nRenew it with: stele cert renew ",
                     pki::ShellWord(files_.directory), "\n"),
        {{"user", change.user},
         {"id", certificate.client.id},
         {"directory", files_.directory},
         {"expires_ms", absl::ToUnixMillis(certificate.expires)},
         {"roles", change.roles},
         {"added_roles", change.added},
         {"widened_ids", change.widened}});
    if (!change.roles.empty()) return;
    cli::Warn(
        absl::StrCat(change.user,
                     " has no role yet: run `stele role add ROLE`, `stele role grant-permission "
                     "ROLE readwrite --prefix PREFIX` and `stele user grant-role ",
                     cli::AsArgument(change.user), " ROLE`"));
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
                   const cli::Arguments& arguments) {
    if (!arguments.empty()) {
      return cli::Failure(cli::kExitBadArguments, "cert status takes no arguments");
    }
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
       "For a cluster that was started with `steled --init`. Roles belong to the user, so --role\n"
       "also widens the user's earlier certificates. On a terminal, the command then asks "
       "first.\n\n"
       "  stele cert issue alice --out alice/\n  stele cert issue kube-apiserver --role root\n",
       cli::Prepare<IssueCommand>},
      {"cert status", "", "Lists the CAs and certificates, and when they expire", "",
       cli::Prepare<CertStatusCommand>},
  };
}

}  // namespace stele::cluster
