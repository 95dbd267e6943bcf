// stele cert rotate-ca.
#include <iostream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "src/base/pki/setting_names.h"
#include "src/base/status_macros.h"
#include "src/command/result.h"
#include "src/stele/cluster/commands.h"
#include "src/stele/cluster/registry.h"

namespace stele::cluster {
namespace {

class RotateCommand {
 public:
  void Register(cli::FlagSet& flags) {
    flags.Add("force", &skips_clients_,
              "Do not wait for clients; those that have not renewed are locked out");
    flags.AddDuration(
        "grace", &grace_,
        "After the last client has renewed, wait this long for copies of its directory");
    flags.Add("detach", &detaches_, "Start the rotation, and do not wait for it");
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const cli::Arguments& /*arguments*/) const {
    STELE_TRY(CheckNotAdopting(caller));
    absl::StatusOr<std::string> old_id = Request(caller);
    while (absl::IsAborted(old_id.status())) old_id = Request(caller);
    if (!old_id.ok()) return old_id.status();
    if (!detaches_) return Await(caller, *old_id);
    cli::PrintResult("The rotation has started; `stele cert status` shows its progress.\n",
                     {{"is_finished", false}, {"former_ca", *old_id}});
    return absl::OkStatus();
  }

 private:
  // Returns the ID of the CA that is to go. A rotation that is under way continues.
  absl::StatusOr<std::string> Request(const client::Caller& caller) const {
    STELE_TRY_ASSIGN(const pki::Registry registry, ReadRegistry(caller));
    stelepb::Authorities wanted = registry.authorities;
    if (wanted.step() == stelepb::Authorities::STABLE) {
      wanted.set_step(stelepb::Authorities::REQUESTED);
    }
    if (skips_clients_) wanted.set_skips_clients(true);
    if (grace_ > absl::ZeroDuration()) wanted.set_grace_s(absl::ToInt64Seconds(grace_));
    const std::string value = wanted.SerializeAsString();
    if (value != registry.authorities.SerializeAsString()) {
      STELE_TRY(PutSetting(caller, pki::kAuthoritiesSetting, value, registry.version));
    }
    return pki::IdOf(wanted.current());
  }

  static absl::Status Await(const client::Caller& caller, const std::string& old_id) {
    constexpr int kFailuresMax = 10;
    std::string previous;
    std::string shown;
    for (int failures = 0;; absl::SleepFor(absl::Milliseconds(700))) {
      const absl::StatusOr<pki::Registry> registry = ReadRegistry(caller);
      if (registry.ok() && pki::IdOf(registry->authorities.current()) != old_id) {
        cli::PrintResult(absl::StrCat("The CA is now ", pki::IdOf(registry->authorities.current()),
                                      ", and the old one is no longer trusted.\n"),
                         {{"is_finished", true},
                          {"former_ca", old_id},
                          {"ca", pki::IdOf(registry->authorities.current())}});
        if (!registry->clients.empty()) {
          std::cerr << "Each client drops it from its ca.crt at its next `stele cert renew`.\n";
        }
        return absl::OkStatus();
      }
      const absl::StatusOr<std::string> progress =
          registry.ok() ? DescribeRotation(caller, *registry) : registry.status();
      failures = progress.ok() ? 0 : failures + 1;
      if (failures == kFailuresMax) {
        cli::Warn("the rotation continues without this command; see `stele cert status`");
        return progress.status();
      }
      // Members take a moment for each step, which is not worth a line.
      if (progress.ok() && std::exchange(previous, *progress) == *progress && shown != *progress) {
        shown = *progress;
        std::cerr << shown + "\n";
      }
    }
  }

  bool skips_clients_ = false;
  absl::Duration grace_;
  bool detaches_ = false;
};

}  // namespace

std::vector<cli::Command> RotateCommands() {
  return {{"cert rotate-ca", "", "Replaces the cluster's CAs and all certificates",
           "Waits for every member, and for every client whose certificate has not expired. The\n"
           "rotation continues if this command is interrupted; run it again to follow it.\n",
           cli::Prepare<RotateCommand>}};
}

}  // namespace stele::cluster
