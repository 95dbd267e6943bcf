// stele cert revoke and forget.
#include <algorithm>
#include <filesystem>
#include <iostream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/client_files.h"
#include "src/base/pki/private_file.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/client/server_errors.h"
#include "src/command/own_connection.h"
#include "src/command/result.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"
#include "src/stele/cluster/revocation.h"
#include "src/stele/status/commands.h"
#include "src/stele/status/survey.h"

namespace stele::cluster {
namespace {

// Empty if the cluster does not know the ID.
std::string UserOfId(const pki::Registry& registry, const std::string& id) {
  const auto client = registry.clients.find(pki::kClientsPrefix + id);
  if (client != registry.clients.end()) return client->second.user();
  const auto revoked = registry.revocations.find(pki::kRevokedIdsPrefix + id);
  if (revoked != registry.revocations.end()) return revoked->second.user();
  const auto has_id = [&id](const auto& member) { return !id.empty() && member.second == id; };
  return std::ranges::any_of(registry.root_certificate_ids, has_id) ? "root" : "";
}

// `word` is an ID, a certificate file or its directory.
absl::StatusOr<pki::ClientIdentity> FindCertificate(const pki::Registry& registry,
                                                    const std::string& word) {
  if (const std::string user = UserOfId(registry, word); !user.empty()) {
    return pki::ClientIdentity{user, word};
  }
  std::error_code ignored;
  const std::string path =
      std::filesystem::is_directory(word, ignored) ? pki::ClientFiles{word}.certificate() : word;
  const absl::StatusOr<std::string> pem = pki::ReadPrivateFile(path);
  if (absl::IsNotFound(pem.status())) {
    return absl::NotFoundError(text::Printable(path) +
                               " is neither a file nor an ID that `stele cert status --ids` lists; "
                               "for a user, give --all-of");
  }
  if (!pem.ok()) return pem.status();
  const absl::StatusOr<pki::CertificateFacts> facts = pki::Describe(*pem);
  // A file from before a rotation still names its successors.
  if (facts.ok() && pki::IsForClientOnly(*pem) &&
      (pki::IsOwnCertificate(registry.authorities, *pem) ||
       !UserOfId(registry, facts->client.id).empty())) {
    return facts->client;
  }
  return absl::InvalidArgumentError(text::Printable(path) +
                                    " is not a client certificate of this cluster; for a member's "
                                    "keys, run `stele cert rotate-ca`");
}

// A member that has served a linearizable read has applied the revocation.
void AwaitRevocation(const cli::Session& session) {
  status::Surveyor surveyor = status::SurveyorOf(session);
  const status::Survey survey = surveyor.Run();
  if (!survey.error.empty()) cli::Warn("no member has confirmed the revocation: " + survey.error);
  for (const status::MemberState& member : survey.members) {
    if (member.report && member.report->history_conflicts() > 0) {
      cli::Warn(
          absl::StrCat(status::NameOf(member),
                       " has met a member with another history, as from before "
                       "--force-new-cluster. That one still accepts the certificate; stop it"));
    }
    if (member.report &&
        client::ListSettings(surveyor.CallerOf(member), pki::kAuthoritiesSetting).ok()) {
      continue;
    }
    cli::Warn(absl::StrCat("the member ", status::NameOf(member),
                           " has not confirmed the revocation. If it is down, it catches up before "
                           "it serves clients; if it is cut off from the others, stop it"));
  }
}

class RevokeCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("all-of", &user_, "Revoke every certificate that this user has got so far");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (arguments.size() != (user_.empty() ? 1 : 0)) {
      return cli::Failure(cli::kExitBadArguments,
                          "cert revoke needs one ID, file or directory, or else --all-of USER");
    }
    STELE_TRY_ASSIGN(const pki::Registry registry, ReadRegistry(caller));
    STELE_TRY_ASSIGN(const pki::ClientIdentity target, user_.empty()
                                                           ? FindCertificate(registry, arguments[0])
                                                           : pki::ClientIdentity{user_, ""});
    const auto own = pki::Describe(pki::ReadPrivateFile(session.flags().cert).value_or(""));
    if (own.ok() && registry.clients.contains(pki::kClientsPrefix + own->client.id) &&
        (own->client.id == target.id || own->name == user_)) {
      return absl::FailedPreconditionError(
          "this command is using that certificate; run it with another one, such as a member's "
          "pki/root");
    }
    STELE_TRY(ChangeCertificates(caller, pki::RemovalOfUnusedInvites(registry)));
    stelepb::Revocation revocation;
    revocation.set_user(target.user);
    STELE_TRY(user_.empty()
                  ? ChangeCertificates(caller, pki::RevocationOfId(registry, target.id, revocation))
                  : RevokeUser(caller, registry, user_));
    AwaitRevocation(session);
    const std::string user = text::Printable(target.user);
    if (!user_.empty() && IsUnknown(caller, registry)) {
      return absl::NotFoundError(
          absl::StrCat("the cluster knows no user or certificate named ", user,
                       "; check the spelling. Any certificate with that name is revoked now"));
    }
    cli::PrintResult(
        user_.empty() ? absl::StrCat("Revoked the certificate ", target.id, " of ", user,
                                     ", with its copies and renewals.\n")
                      : absl::StrCat("Revoked all certificates of ", user, ".\n"),
        {{"user", target.user},
         {"ids", user_.empty() ? std::vector{target.id} : pki::CertificateIdsOf(registry, user_)}});
    return absl::OkStatus();
  }

 private:
  bool IsUnknown(const client::Caller& caller, const pki::Registry& registry) const {
    const auto is_of_user = [this](const auto& each) {
      return each.first.starts_with(pki::kRevokedIdsPrefix) && each.second.user() == user_;
    };
    return pki::CertificateIdsOf(registry, user_).empty() &&
           std::ranges::none_of(registry.revocations, is_of_user) &&
           absl::IsFailedPrecondition(caller.client->UserGet(user_, caller.options).status());
  }

  std::string user_;
};

absl::Status RemoveRecords(const client::Caller& caller, const pki::Registry& registry,
                           const std::string& user) {
  // This setting makes a later deletion of the user revoke the certificates without a record.
  const absl::Status noted = ChangeCertificates(
      caller, {pki::ChangeOfGeneration(registry, user, registry.revoked.GenerationOf(user))});
  if (!absl::IsFailedPrecondition(noted)) STELE_TRY(noted);
  for (const std::string& id : pki::CertificateIdsOf(registry, user)) {
    STELE_TRY(ChangeCertificates(caller, pki::RemovalOfRecord(registry, id)));
  }
  return absl::OkStatus();
}

class ForgetCommand {
 public:
  void Register(cli::FlagSet& /*flags*/) {}

  static absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                          const cli::Arguments& arguments) {
    if (arguments.size() != 1) {
      return cli::Failure(cli::kExitBadArguments, "cert forget needs the name of one user");
    }
    const std::string user = text::Printable(arguments[0]);
    STELE_TRY_ASSIGN(const pki::Registry registry, ReadRegistry(caller));
    const std::vector<std::string> ids = pki::CertificateIdsOf(registry, arguments[0]);
    // The deletion of a user has removed its records.
    const bool was_deleted =
        registry.revoked.GenerationOf(arguments[0]) > 0 &&
        client::IsUserNotFound(caller.client->UserGet(arguments[0], caller.options).status());
    if (ids.empty() && !was_deleted) {
      return absl::NotFoundError(user + " has no certificate; `stele cert status` lists them");
    }
    STELE_TRY_ASSIGN(const bool is_revoked, RevokeIfDeleted(caller, registry, arguments[0]));
    if (!is_revoked) STELE_TRY(RemoveRecords(caller, registry, arguments[0]));
    cli::PrintResult(
        absl::StrCat("The certificates of ", user, " will not be renewed. ",
                     is_revoked ? "They are revoked, because the user was deleted.\n"
                                : "They work until they expire, unless you run `stele "
                                  "cert revoke --all-of` or `stele cert rotate-ca`.\n"),
        {{"user", arguments[0]}, {"ids", ids}, {"is_revoked", is_revoked}});
    if (!is_revoked) {
      std::cerr << "To revoke them: stele cert revoke --all-of " << cli::AsArgument(arguments[0])
                << cli::OwnConnectionWords() << "\n";
    }
    return absl::OkStatus();
  }
};

}  // namespace

std::vector<cli::Command> RevokeCommands() {
  return {
      {"cert revoke", "[id | file | directory]", "Shuts out a certificate permanently",
       "Members close its connections and refuse it, with all its copies and renewals.\n"
       "`stele cert status --ids` lists the IDs.\n\n"
       "  stele cert revoke alice/client.crt\n  stele cert revoke --all-of alice\n",
       cli::Prepare<RevokeCommand>},
      {"cert forget", "<user>", "Stops renewing a user's certificates",
       "They work until they expire. `stele user delete` revokes them at once.\n",
       cli::Prepare<ForgetCommand>},
  };
}

}  // namespace stele::cluster
