#include "src/stele/kubeadm/kubectl.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/json_fields.h"
#include "src/command/poll.h"
#include "src/command/system/program.h"
#include "src/stele/kubeadm/pod_changes.h"

namespace stele::kubeadm {
namespace {

using text::Json;

absl::StatusOr<std::string> Kubectl(const text::Strings& words, const std::string& input = "") {
  if (!IsInstalled("kubectl")) return absl::NotFoundError("kubectl is not in the PATH; install it");
  text::Strings command = {"kubectl", "--kubeconfig=/etc/kubernetes/admin.conf",
                           "--namespace=kube-system", "--request-timeout=10s"};
  command.insert(command.end(), words.begin(), words.end());
  absl::StatusOr<std::string> output = RunProgramOn(input, command, absl::Seconds(30));
  if (output.ok()) return output;
  return absl::UnavailableError(
      absl::StrCat("kubectl has failed: ", absl::StripAsciiWhitespace(output.status().message())));
}

absl::StatusOr<Json> Get(text::Strings words) {
  words.insert(words.begin(), {"get", "--output=json"});
  STELE_TRY_ASSIGN(const std::string output, Kubectl(words));
  Json json = Json::parse(output, nullptr, /*allow_exceptions=*/false);
  if (!json.is_object()) return absl::UnavailableError("kubectl has printed no JSON");
  return json;
}

std::string StringOf(const Json& json) { return json.is_string() ? json.get<std::string>() : ""; }

absl::Status ConfigureOnce(const std::string& image, bool is_dry_run) {
  STELE_TRY_ASSIGN(Json map, Get({"configmap", "kubeadm-config"}));
  Json& configuration = map["data"]["ClusterConfiguration"];
  const absl::StatusOr<std::string> changed =
      ConfigurationWithStele(StringOf(configuration), image);
  if (!changed.ok()) {
    return absl::FailedPreconditionError(
        absl::StrCat("the ConfigMap kubeadm-config: ", changed.status().message()));
  }
  if (is_dry_run || configuration == *changed) return absl::OkStatus();
  configuration = *changed;
  // It has its resource version, so another change in between is not lost.
  return Kubectl({"replace", "--validate=false", "--filename=-"}, text::JsonText(map)).status();
}

}  // namespace

absl::StatusOr<std::vector<ApiServer>> ListApiServers() {
  STELE_TRY_ASSIGN(Json pods,
                   Get({"pods", "--selector=component=kube-apiserver,tier=control-plane"}));
  std::vector<ApiServer> servers;
  for (Json& pod : pods["items"]) {
    text::Strings words;
    for (const char* list : {"command", "args"}) {
      for (const Json& word : pod["spec"]["containers"][0][list]) words.push_back(StringOf(word));
    }
    servers.push_back({StringOf(pod["spec"]["nodeName"]),
                       StringOf(pod["metadata"]["annotations"][kApiAddressNote]),
                       FlagAmong(words, "etcd-servers").value_or("")});
  }
  return servers;
}

bool IsApiServerReady(const std::string& address) {
  return Kubectl({"--server=https://" + address, "get", "--raw=/readyz"}).ok();
}

std::string WhyPodWaits(const std::string& node) {
  Json pod = Get({"pod", "stele-" + node}).value_or(Json::object());
  return StringOf(pod["status"]["containerStatuses"][0]["state"]["waiting"]["reason"]);
}

absl::Status ConfigureKubeadm(const std::string& image, bool is_dry_run) {
  for (const cli::Poll poll(absl::Seconds(1), absl::Seconds(30));;) {
    absl::Status status = ConfigureOnce(image, is_dry_run);
    if (!absl::IsUnavailable(status) || !poll.Wait()) return status;
  }
}

}  // namespace stele::kubeadm
