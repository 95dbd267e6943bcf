// stele cluster auth.
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/base/text/text_file.h"
#include "src/client/server_errors.h"
#include "src/command/result.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"

namespace stele::cluster {
namespace {

class ClusterAuthCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("root-password-file", &password_file_,
              "With `on`: give root the password in this file, unless it has it already");
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const cli::Arguments& arguments) const {
    if (arguments.size() != 1 || (arguments[0] != "on" && arguments[0] != "off")) {
      return cli::Failure(cli::kExitBadArguments, "cluster auth needs the word on or off");
    }
    if (!password_file_.empty()) {
      if (arguments[0] == "on") return ChangePassword(session, caller);
      return cli::Failure(cli::kExitBadArguments, "--root-password-file needs the word on");
    }
    // Without the cluster's own CAs, a root that has no password could never log in.
    absl::Status status = ReadRegistry(caller).status();
    if (status.ok()) status = CheckNotAdopting(caller);
    if (!status.ok()) return status;
    const bool is_on = arguments[0] == "on";
    STELE_TRY_ASSIGN(const bool shares_users, SharesUsersWithSource(caller));
    if (shares_users) {
      status = ConfirmAsAtSource(caller, is_on);
    } else {
      status = is_on ? TurnOn(caller) : TurnOff(caller);
    }
    if (!status.ok()) return status;
    cli::PrintResult(is_on ? "Authentication is on. Each client is limited to its user's roles.\n"
                           : "Authentication is off on purpose. Every client can do anything.\n",
                     {{"auth_enabled", is_on}});
    return status;
  }

 private:
  static absl::Status ConfirmAsAtSource(const client::Caller& caller, bool is_on) {
    STELE_TRY_ASSIGN(const auto auth, caller.client->AuthStatus(caller.options));
    if (auth.enabled() == is_on) {
      return is_on ? absl::OkStatus() : PutSetting(caller, pki::kAuthInitializedSetting, "");
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "this would also ",
        is_on ? "lock out the source's clients that have no user" : "open the source",
        ", because both clusters have the same users. Run it after the promotion and `stele follow "
        "finish`, or change authentication at the source"));
  }

  static std::string WithoutNewlines(const std::string& password) {
    return password.substr(0, password.find_last_not_of('\n') + 1);
  }

  // The Helm chart runs this, so it can be repeated, and a rollback must not need the cluster.
  absl::Status ChangePassword(const cli::Session& session, const client::Caller& caller) const {
    STELE_TRY_ASSIGN(const std::string content, text::ReadTextFile(password_file_));
    const std::string password = WithoutNewlines(content);
    if (password.empty() || absl::StrContains(password, "\n")) {
      return cli::Failure(cli::kExitBadArguments,
                          password_file_ + ": must have one line, with the password");
    }
    const cli::GlobalFlags& flags = session.flags();
    STELE_TRY_ASSIGN(const auto root,
                     session.ClientOf(flags.endpoints, flags.Tls(), "root", password));
    const auto known = root->AuthStatus(caller.options);
    if (!known.ok() && flags.user == "root" && WithoutNewlines(flags.password) == password) {
      cli::Warn(
          absl::StrCat(known.status().message(), "; the password stays, so nothing is changed"));
      cli::PrintResult("", text::Json::object());
      return absl::OkStatus();
    }
    if (!known.ok() || !known->enabled()) {
      STELE_TRY_ASSIGN(const bool shares_users, SharesUsersWithSource(caller));
      if (shares_users) {
        return absl::FailedPreconditionError(
            "this would also change root's password at the source, because both clusters have the "
            "same users. Change it at the source");
      }
      absl::Status status =
          caller.client->UserChangePassword("root", password, caller.options).status();
      if (status.ok() && known.ok()) status = root->AuthEnable(caller.options).status();
      if (!status.ok()) return status;
    }
    cli::PrintResult("Authentication is on, and root has that password.\n",
                     {{"auth_enabled", true}});
    return absl::OkStatus();
  }

  static absl::Status TurnOn(const client::Caller& caller) {
    client::Client& client = *caller.client;
    for (const absl::Status& added :
         {client.RoleAdd("root", caller.options).status(),
          client.UserAdd("root", std::nullopt, caller.options).status()}) {
      if (!added.ok() && !client::IsUserOrRoleDuplicate(added)) return added;
    }
    STELE_TRY(client.UserGrantRole("root", "root", caller.options).status());
    return client.AuthEnable(caller.options).status();
  }

  static absl::Status TurnOff(const client::Caller& caller) {
    STELE_TRY(PutSetting(caller, pki::kAuthInitializedSetting, ""));
    return caller.client->AuthDisable(caller.options).status();
  }

  std::string password_file_;
};

}  // namespace

std::vector<cli::Command> ClusterAuthCommands() {
  return {{"cluster auth", "<on|off>",
           "Turns authentication on, or states that it is off on purpose",
           "For a cluster that was started with `steled --init`. `on` adds the user root if\n"
           "necessary, whose certificate is in <data-dir>/pki/root.\n"
           "--root-password-file is for any cluster whose root has a password. The Helm chart uses "
           "it.\n",
           cli::Prepare<ClusterAuthCommand>}};
}

}  // namespace stele::cluster
