#include <gtest/gtest.h>

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "src/command/system/files.h"
#include "src/fleet/engine/container_network.h"

namespace stele::fleet {
namespace {

Assignment WithEveryKindOfPort() {
  Assignment assignment;
  assignment.container.ports = {{1, 1},
                                {2, 0},
                                {3, 3, "tcp", "127.0.0.1"},
                                {4, 4, "tcp", "", true},
                                {5, 0, "tcp", "", false, true}};
  return assignment;
}

Json NetworkPart(const Assignment& assignment, const std::string& directory = "") {
  Json body;
  AddNetwork(assignment, {"192.0.2.1", "fleet.internal", "192.0.2.1", directory}, body);
  return body;
}

TEST(ContainerNetwork, TheEnginePublishesWhatIsNoIngressPort) {
  Assignment assignment = WithEveryKindOfPort();
  Json body = NetworkPart(assignment);
  EXPECT_EQ(body["HostConfig"]["NetworkMode"], "bridge");
  EXPECT_EQ(body["HostConfig"]["PortBindings"].size(), 5);
  assignment.address = "10.80.21.2";
  body = NetworkPart(assignment);
  EXPECT_EQ(body["HostConfig"]["NetworkMode"], "stele");
  EXPECT_EQ(JsonText(body["ExposedPorts"]), R"({"2/tcp":{},"3/tcp":{},"4/tcp":{}})");
  assignment.container.network_of = "none";
  EXPECT_EQ(JsonText(NetworkPart(assignment)), R"({"HostConfig":{"NetworkMode":"none"}})");
}

TEST(ContainerNetwork, AJobsNameServersAreTheAgentsUpstreams) {
  const std::string directory = absl::StrCat(::testing::TempDir(), "resolvers-", getpid());
  Assignment assignment;
  assignment.container.options.dns = {"192.0.2.53", "127.0.0.1"};
  assignment.container.options.dns_search = {"corp.example", "a\nnameserver 192.0.2.66"};
  assignment.container.options.dns_options = {"ndots:2"};
  EXPECT_EQ(NetworkPart(assignment, directory)["HostConfig"]["Dns"].size(), 2);
  assignment.address = "10.80.21.2";
  const std::string file = directory + "/10.80.21.2";
  EXPECT_EQ(NetworkPart(assignment, directory)["HostConfig"]["Binds"][0],
            file + ":/etc/resolv.conf:z");
  EXPECT_EQ(ContentOf(file),
            "nameserver 192.0.2.1\nsearch fleet.internal corp.example\noptions ndots:2\n");
  EXPECT_EQ(ContentOf(file + ".upstreams"), "nameserver 192.0.2.53\n");
  assignment.container.options = {};
  assignment.container.mounts = {{.source = "/own", .target = "/etc/resolv.conf"}};
  EXPECT_FALSE(NetworkPart(assignment, directory)["HostConfig"].contains("Binds"));
  EXPECT_EQ(ContentOf(file + ".upstreams"), "");
  std::filesystem::remove_all(directory);
}

TEST(ContainerNetwork, TheHostsSearchDomainsApplyUnlessTheJobHasItsOwn) {
  const std::string file = absl::StrCat(::testing::TempDir(), "resolv-", getpid());
  ASSERT_TRUE(WriteAtomically(file, "domain old\nsearch corp fleet.internal\tlab . # x\n").ok());
  const auto domains = [&file](const Strings& own) {
    Assignment assignment;
    assignment.container.options.dns_search = own;
    Json body;
    AddNetwork(assignment, {"192.0.2.1", "fleet.internal", "192.0.2.1", "", file}, body);
    return JsonText(body["HostConfig"]["DnsSearch"]);
  };
  EXPECT_EQ(domains({}), R"(["fleet.internal","corp","lab"])");
  EXPECT_EQ(domains({"own"}), R"(["fleet.internal","own"])");
  EXPECT_EQ(domains({"."}), R"(["fleet.internal"])");
  std::filesystem::remove(file);
}

}  // namespace
}  // namespace stele::fleet
