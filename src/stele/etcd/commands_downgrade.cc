// downgrade validate, enable and cancel. They work against etcd; Stele has no downgrades.
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/command.h"
#include "src/command/exit_status.h"

namespace stele::cli {
namespace {

using etcdserverpb::DowngradeRequest;

absl::Status RunDowngrade(const std::string& word, DowngradeRequest::DowngradeAction action,
                          Session& session, const std::vector<std::string>& arguments) {
  DowngradeRequest request;
  request.set_action(action);
  if (action != DowngradeRequest::CANCEL) {
    if (arguments.size() != 1) {
      return Failure(kExitBadArguments,
                     arguments.empty() ? "TARGET_VERSION not provided" : "too many arguments");
    }
    request.set_version(arguments[0]);
  }
  for (const Format format : {Format::kFields, Format::kTable}) STELE_TRY(session.Refuse(format));
  STELE_TRY_ASSIGN(const auto client, session.client());
  const auto response = client->Downgrade(request, session.call_options());
  if (absl::IsUnimplemented(response.status())) {
    return Failure(kExitError,
                   "this cluster does not support downgrades; to return to an older release, "
                   "restore a backup that was made with it");
  }
  if (!response.ok()) return CallFailure(session, response.status());
  Session::Write(session.MakePrinter()->Done(
      *response,
      absl::StrCat("Downgrade ", word, " success, cluster version ", response->version(), "\n")));
  return absl::OkStatus();
}

Command DowngradeCommand(const std::string& word, DowngradeRequest::DowngradeAction action,
                         const std::string& summary) {
  const auto prepare = [word, action](FlagSet& /*set*/) -> Runner {
    return [word, action](Session& session, const std::vector<std::string>& arguments) {
      return RunDowngrade(word, action, session, arguments);
    };
  };
  return {"downgrade " + word, action == DowngradeRequest::CANCEL ? "" : "<target version>",
          summary + " (etcd clusters only)", "", prepare};
}

}  // namespace

std::vector<Command> DowngradeCommands() {
  return {DowngradeCommand("validate", DowngradeRequest::VALIDATE,
                           "Checks that a downgrade is possible"),
          DowngradeCommand("enable", DowngradeRequest::ENABLE, "Starts a downgrade"),
          DowngradeCommand("cancel", DowngradeRequest::CANCEL, "Cancels a downgrade")};
}

}  // namespace stele::cli
