// stele cert renew.
#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/pki/authorities.h"
#include "src/base/pki/private_file.h"
#include "src/command/child_program.h"
#include "src/command/join_calls.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/stele/cluster/commands.h"

namespace stele::cluster {
namespace {

class RenewCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("watch", &options_.watches, "Keep running, and renew whenever it is due");
    flags.Add("exec", &command_, "Run this shell command after a renewal, or when a CA is dropped");
    flags.Add("keep-key", &keeps_key_, "Keep client.key also during a rotation of the CAs");
    flags.Add("new-key", &makes_key_, "Replace client.key at every renewal");
  }

  absl::Status Run(const cli::Session& session, const cli::Arguments& arguments) {
    if (arguments.size() != 1) {
      return cli::Failure(cli::kExitBadArguments, "cert renew needs one directory");
    }
    if (makes_key_) options_.new_keys = pki::NewKeys::kAlways;
    if (keeps_key_) options_.new_keys = pki::NewKeys::kNever;
    files_.directory = arguments[0];
    if (const auto key = pki::ReadPrivateFile(files_.key()); !key.ok()) {
      return cli::Failure(
          cli::kExitError,
          absl::StrCat(key.status().message(), "; name a directory of `stele cert issue`"));
    }
    const bool is_json = session.format() == cli::Format::kJson;
    if (!command_.empty()) options_.reload = [this, is_json] { return Reload(is_json); };
    std::vector<std::string> members = session.flags().endpoints;
    if (members == cli::GlobalFlags().endpoints) members.clear();
    return Renew(members);
  }

 private:
  absl::Status Renew(const std::vector<std::string>& members) const {
    absl::Status logged;
    for (bool is_first = true;; is_first = false) {
      const auto renewal = pki::RenewClient(client::AskJoinPort, members, files_, options_);
      if (renewal.ok() && (renewal->is_new || is_first)) {
        cli::PrintResult(absl::StrCat(renewal->is_new ? "Renewed" : "Not due", ": valid until ",
                                      cli::OutputTime(renewal->certificate.expires), "\n"),
                         {{"is_renewed", renewal->is_new},
                          {"expires_ms", absl::ToUnixMillis(renewal->certificate.expires)}});
      }
      absl::Status status = renewal.ok() ? renewal->reload : renewal.status();
      if (!options_.watches || (!renewal.ok() && !absl::IsUnavailable(status))) return status;
      if (std::exchange(logged, status) != status && !status.ok()) {
        cli::Warn(absl::StrCat(status.message(), "; retrying"));
      }
      absl::SleepFor(renewal.ok() ? std::min(pki::RenewalInterval(renewal->certificate.lifetime()),
                                             pki::kWatchInterval)
                                  : absl::Seconds(1));
    }
  }

  absl::Status Reload(bool is_json) const {
    const auto child = cli::ChildProgram::Start({"/bin/sh", "-c", command_},
                                                {"RENEWED_DIRECTORY=" + files_.directory},
                                                {.writes_to_errors = is_json});
    absl::Status status = child.ok() ? child->Wait() : child.status();
    if (status.ok()) return status;
    return cli::Failure(cli::kExitError, absl::StrCat("the files are renewed, but --exec failed: ",
                                                      status.message()));
  }

  pki::ClientFiles files_;
  // Scripts of release 0.3.0 distribute only client.crt. A rotation changes ca.crt too, and must
  // not leave a key with which a stale copy of the directory could renew.
  pki::RenewalOptions options_ = {.new_keys = pki::NewKeys::kInRotation};
  bool keeps_key_ = false;
  bool makes_key_ = false;
  std::string command_;
};

cli::Runner PrepareRenew(cli::FlagSet& flags) {
  const auto command = std::make_shared<RenewCommand>();
  command->Register(flags);
  return [command](cli::Session& session, const cli::Arguments& arguments) {
    return command->Run(session, arguments);
  };
}

}  // namespace

std::vector<cli::Command> RenewCommands() {
  return {{"cert renew", "<directory>", "Renews the files of `cert issue` if they are due",
           "A certificate is due after half of its life, and during a CA rotation. This needs\n"
           "only the directory, and works until the certificate has expired.\n"
           "A failed --exec is repeated by the next run, and a rotation waits for it.\n\n"
           "  stele cert renew /etc/app/stele --watch --exec 'systemctl restart app'\n",
           PrepareRenew, /*is_local=*/true}};
}

}  // namespace stele::cluster
