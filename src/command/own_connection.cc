#include "src/command/own_connection.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "src/command/runner.h"

namespace stele::cli {
namespace {

std::string& NotedWords() {
  static auto* const words = new std::string;
  return *words;
}

}  // namespace

void NoteOwnConnection(const GlobalFlags& values, const FlagSet& flags) {
  const auto word = [&flags](const char* name, const std::string& value) {
    return flags.IsGiven(name) ? absl::StrCat(" --", name, "=", AsArgument(value)) : "";
  };
  const auto truth = [](bool value) { return value ? "true" : "false"; };
  NotedWords() = word("endpoints", absl::StrJoin(values.endpoints, ",")) +
                 word("discovery-srv", values.discovery_srv) +
                 word("discovery-srv-name", values.discovery_srv_name) +
                 word("cacert", values.cacert) + word("tls-server-name", values.tls_server_name) +
                 word("insecure-transport", truth(values.insecure_transport)) +
                 word("insecure-skip-tls-verify", truth(values.insecure_skip_tls_verify)) +
                 word("cert", values.cert) + word("key", values.key) +
                 word("user", values.user.substr(0, values.user.find(':')));
}

std::string OwnConnectionWords() { return NotedWords(); }

}  // namespace stele::cli
