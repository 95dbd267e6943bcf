#include "src/stele/console/commands.h"

#include <string>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/result.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/console/api.h"
#include "src/stele/console/guard.h"
#include "src/stele/console/web_server.h"

namespace stele::console {
namespace {

class ConsoleCommand {
 public:
  explicit ConsoleCommand(MakeCalls make_calls) : make_calls_(make_calls) {}

  void Register(cli::FlagSet& flags) {
    flags.Add("listen", &listen_, "Loopback address to serve on; port 0 takes a free port");
    flags.Add("allow-writes", &allows_writes_, "Let the console edit, delete and revert keys");
    history::RegisterDescriptors(flags, &descriptors_);
  }

  absl::Status Run(cli::Session& session, const client::Caller& caller,
                   const history::Arguments& /*arguments*/) const {
    const absl::StatusOr<ListenAddress> address = ParseListenAddress(listen_);
    if (!address.ok()) {
      return cli::Failure(cli::kExitBadArguments, std::string(address.status().message()));
    }
    STELE_TRY_ASSIGN(const std::string token, RandomToken());
    STELE_TRY_ASSIGN(const auto schema, history::LoadSchema(descriptors_));
    Api api(session, caller, allows_writes_, schema, make_calls_(session, caller));
    return Serve(*address, token, api, [&](const std::string& url) {
      cli::PrintResult(
          absl::StrCat("Open ", url, "#token=", token, "\n",
                       allows_writes_
                           ? "Whoever has this URL can read and change keys as you."
                           : "The console is read-only; --allow-writes lets it change keys.",
                       " Ctrl-C ends it.\n"),
          {{"url", absl::StrCat(url, "#token=", token)}, {"allows_writes", allows_writes_}});
    });
  }

 private:
  const MakeCalls make_calls_;
  std::string listen_ = "127.0.0.1:2390";
  std::string descriptors_;
  bool allows_writes_ = false;
};

}  // namespace

std::vector<cli::Command> Commands(MakeCalls make_calls) {
  return {{"console", "", "Serves a web console on this machine, and prints its URL",
           "The console reaches the cluster with this command's endpoints and credentials.\n",
           [make_calls](cli::FlagSet& flags) {
             return cli::PrepareGiven(std::make_shared<ConsoleCommand>(make_calls), flags);
           }}};
}

}  // namespace stele::console
