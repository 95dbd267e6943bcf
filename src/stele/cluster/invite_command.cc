// stele member invite.
#include <algorithm>
#include <iostream>
#include <ranges>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "src/base/pki/address.h"
#include "src/base/pki/certificate.h"
#include "src/base/pki/client_files.h"
#include "src/base/pki/private_file.h"
#include "src/base/pki/token.h"
#include "src/base/status_macros.h"
#include "src/command/discovery/service.h"
#include "src/command/fleet_root.h"
#include "src/command/listing.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"

namespace stele::cluster {
namespace {

// A role that exists keeps its permissions, unless it has none.
absl::Status PrepareAgentRole(const client::Caller& caller) {
  client::Client& client = *caller.client;
  STELE_TRY_ASSIGN(const auto auth, client.AuthStatus(caller.options));
  if (!auth.enabled()) {
    return absl::FailedPreconditionError(
        "authentication is off, so an agent could do anything; run `stele cluster auth on` first");
  }
  AnnounceAtSource(caller, "agents get a user and a role");
  const auto role = client.RoleGet(pki::kAgentRole, caller.options);
  if (role.ok() && !role->perm().empty()) return absl::OkStatus();
  absl::Status status;
  if (!role.ok()) status = client.RoleAdd(pki::kAgentRole, caller.options).status();
  for (const std::string& prefix :
       {std::string(fleet::kRoot), stele::ServicePrefix(stele::kDefaultDomain)}) {
    if (!status.ok()) break;
    status = client
                 .RoleGrantPermission(pki::kAgentRole, authpb::Permission::READWRITE,
                                      client::KeyRange::Prefix(prefix), caller.options)
                 .status();
  }
  return status;
}

// The value of --join: the voters that have started, first the one that answers.
absl::StatusOr<std::string> JoinAddresses(const client::Caller& caller) {
  STELE_TRY_ASSIGN(const auto listed,
                   caller.client->MemberList(/*linearizable=*/false, caller.options));
  std::vector<std::string> addresses;
  for (const etcdserverpb::Member& member : listed.members()) {
    if (member.islearner() || member.clienturls().empty()) continue;
    const absl::StatusOr<pki::Address> address = pki::ParseAddress(member.clienturls(0));
    if (!address.ok()) continue;
    const bool answers = member.id() == listed.header().member_id();
    addresses.insert(answers ? addresses.begin() : addresses.end(), address->Text());
  }
  return absl::StrJoin(addresses, ",");
}

// Access ends with its reason. A member's pki/root has no end but the member's removal, which ends
// the tokens too.
absl::Status CheckOwnAccessLasts(const cli::GlobalFlags& flags, const pki::Registry& registry,
                                 absl::Time until) {
  if (flags.cert.empty() || !flags.user.empty()) return absl::OkStatus();
  STELE_TRY_ASSIGN(const std::string certificate, pki::ReadPrivateFile(flags.cert));
  STELE_TRY_ASSIGN(const pki::CertificateFacts own, pki::Describe(certificate));
  if (own.expires >= until ||
      std::ranges::contains(std::views::values(registry.root_certificate_ids), own.client.id)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      "the token would outlive your certificate, which expires at " + cli::OutputTime(own.expires) +
      "; give a shorter --ttl");
}

class InviteCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("agent", &for_agent_, "Invite a host of the fleet instead of a member");
    flags.Add("out", &out_, "Write the token to this file instead of printing it");
    flags.AddDuration("ttl", &ttl_, "How long the token is valid");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    if (ttl_ < absl::Seconds(1) || ttl_ > absl::Hours(30 * 24)) {
      return cli::Failure(cli::kExitBadArguments, "--ttl: must be from 1s to 30d");
    }
    STELE_TRY_ASSIGN(const pki::Registry registry, ReadRegistry(caller));
    if (registry.authorities.step() != stelepb::Authorities::STABLE) {
      return absl::FailedPreconditionError(
          "the CAs are being rotated; `stele cert rotate-ca` waits until that has finished");
    }
    STELE_TRY_ASSIGN(const std::string addresses, JoinAddresses(caller));
    const pki::Token token{pki::IdOf(registry.authorities.current()), pki::RandomHex()};
    const absl::Time expires = absl::Now() + ttl_;
    STELE_TRY(CheckOwnAccessLasts(session.flags(), registry, expires));
    stelepb::Invite invite;
    invite.set_authority_id(token.authority_id);
    invite.set_expires_ms(absl::ToUnixMillis(expires));
    invite.set_for_agent(for_agent_);
    absl::Status status = for_agent_ ? PrepareAgentRole(caller) : absl::OkStatus();
    if (status.ok()) {
      status = PutSetting(caller, pki::InviteSetting(token.secret), invite.SerializeAsString());
    }
    if (status.ok() && !out_.empty()) status = pki::WritePrivateFile(out_, token.Text() + "\n");
    const bool adopts = !for_agent_ && absl::IsFailedPrecondition(CheckNotAdopting(caller));
    if (status.ok()) Print(session, token, addresses, expires, adopts);
    return status;
  }

 private:
  void Print(const cli::Session& session, const pki::Token& token, const std::string& addresses,
             absl::Time expires, bool adopts) const {
    if (session.format() == cli::Format::kJson) {
      text::Json json = {{"join", addresses}, {"expires_ms", absl::ToUnixMillis(expires)}};
      if (out_.empty()) json["token"] = token.Text();
      return cli::Session::Write(text::JsonText(json) + "\n");
    }
    std::cerr << "The token works once, until " << cli::OutputTime(expires)
              << (adopts ? ". Stop the next member. With its former flags" : ". On the new host")
              << (out_.empty() ? "" : ", with a copy of the file") << ", run:\n";
    // `echo` is built into shells, so the token is in no process's arguments.
    cli::Session::Write(absl::StrCat(
        out_.empty() ? absl::StrCat("(umask 077; echo ", token.Text(), " > token) && ") : "",
        for_agent_ ? "stele-agent" : "steled", adopts ? " --adopt" : "", " --join ",
        pki::ShellWord(addresses), " --join-token-file ",
        out_.empty() ? "token" : pki::ShellWord(out_), "\n"));
  }

  bool for_agent_ = false;
  std::string out_;
  absl::Duration ttl_ = absl::Hours(1);
};

}  // namespace

std::vector<cli::Command> InviteCommands() {
  return {{"member invite", "", "Prints the command with which a new member or agent joins",
           "For a cluster that was started with `steled --init`.\n\n"
           "  stele member invite\n  stele member invite --agent --ttl 1d --out token\n",
           cli::Prepare<InviteCommand>}};
}

}  // namespace stele::cluster
