#include "src/fleet/network/engine_network.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/fleet/network/tool.h"

namespace stele::fleet::network {
namespace {

// Through the Docker API, podman 4 ignores the bridge's name and the MTU, and adds a DNS server.
// Docker answers these calls with NotFound.
absl::StatusOr<Json> CallPodman(const DockerApi& api, HttpCall call) {
  call.url = "http://engine/v4.0.0/libpod" + call.url;
  call.unix_socket = api.socket();
  if (call.timeout == absl::ZeroDuration()) call.timeout = DockerApi::kCallTimeout;
  const absl::StatusOr<HttpResponse> response = Perform(call);
  if (!response.ok()) return absl::UnavailableError(response.status().message());
  Json body = Json::parse(response->body, nullptr, /*allow_exceptions=*/false);
  if (response->code < 400) return body;
  const std::string message = body.is_object() ? TextAt(body, "/message") : response->body;
  return response->code == 404 ? absl::NotFoundError(message) : absl::UnknownError(message);
}

std::string NetworkPath() { return absl::StrCat("/networks/", kEngineNetwork); }

Json PodmanNetwork(const Plan& plan) {
  const StringMap subnet = {{"subnet", plan.subnet.Text()},
                            {"gateway", GatewayOf(plan.subnet).Text()}};
  return {{"name", kEngineNetwork},
          {"driver", "bridge"},
          {"network_interface", kBridge},
          {"subnets", Json::array({subnet})},
          {"options", StringMap{{"mtu", absl::StrCat(plan.mtu)}}}};
}

Json DockerNetwork(const Plan& plan) {
  const StringMap subnet = {{"Subnet", plan.subnet.Text()},
                            {"Gateway", GatewayOf(plan.subnet).Text()}};
  return {{"Name", kEngineNetwork},
          {"CheckDuplicate", true},
          {"Driver", "bridge"},
          {"IPAM", {{"Config", Json::array({subnet})}}},
          {"Options", StringMap{{"com.docker.network.bridge.name", kBridge},
                                {"com.docker.network.driver.mtu", absl::StrCat(plan.mtu)}}}};
}

// From version 28 on, Docker drops what is routed to a container unless the network has this mode.
// The agent's own rules protect the containers. Docker 27 refuses the mode.
absl::Status CreateDockerNetwork(const DockerApi& api, const Plan& plan, HttpCall call) {
  const absl::StatusOr<Json> version = api.Call({.url = "/version"});
  if (absl::IsUnavailable(version.status())) return version.status();
  const std::string text = version.ok() && version->is_object() ? TextAt(*version, "/Version") : "";
  Json network = DockerNetwork(plan);
  if (int major = 0; absl::SimpleAtoi(text.substr(0, text.find('.')), &major) && major >= 28) {
    network["Options"]["com.docker.network.bridge.gateway_mode_ipv4"] = "nat-unprotected";
  }
  call.json = JsonText(network);
  return api.Call(call).status();
}

}  // namespace

absl::Status DeleteEngineNetwork(const DockerApi& api) {
  const HttpCall call = {.method = "DELETE", .url = NetworkPath()};
  absl::Status status = CallPodman(api, call).status();
  if (absl::IsNotFound(status)) status = api.Call(call).status();
  if (!status.ok() && !absl::IsNotFound(status)) return status;
  // podman leaves the bridge behind if the probe was attached when the last container ended.
  RunBatch("ip", absl::StrCat("link delete ", kBridge, "\n")).IgnoreError();
  return absl::OkStatus();
}

absl::StatusOr<bool> HasEngineNetwork(const DockerApi& api, const Plan& plan,
                                      absl::Duration timeout) {
  absl::StatusOr<Json> found =
      CallPodman(api, {.url = NetworkPath() + "/json", .timeout = timeout});
  if (absl::IsNotFound(found.status())) {
    found = api.Call({.url = NetworkPath(), .timeout = timeout});
  }
  if (absl::IsNotFound(found.status())) return false;
  if (!found.ok()) return found.status();
  if (!found->is_object()) return false;
  const std::string subnet = plan.subnet.Text();
  const bool is_podmans = TextAt(*found, "/network_interface") == kBridge;
  if (!is_podmans && TextAt(*found, "/Options/com.docker.network.bridge.name") != kBridge) {
    return absl::FailedPreconditionError(absl::StrCat("the engine has a network ", kEngineNetwork,
                                                      " that is not the agent's; remove it"));
  }
  return TextAt(*found, is_podmans ? "/subnets/0/subnet" : "/IPAM/Config/0/Subnet") == subnet;
}

absl::Status CreateEngineNetwork(const DockerApi& api, const Plan& plan) {
  absl::Status status = DeleteEngineNetwork(api);
  HttpCall call = {
      .method = "POST", .url = "/networks/create", .json = JsonText(PodmanNetwork(plan))};
  if (status.ok()) status = CallPodman(api, call).status();
  if (absl::IsNotFound(status)) status = CreateDockerNetwork(api, plan, call);
  if (status.ok()) return status;
  return {status.code(), absl::StrCat("cannot create the engine's network ", kEngineNetwork, ": ",
                                      status.message())};
}

}  // namespace stele::fleet::network
