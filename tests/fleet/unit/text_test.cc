#include "src/fleet/model/text.h"

#include <gtest/gtest.h>

#include "src/fleet/model/host.h"
#include "src/fleet/model/program_versions.h"
#include "src/fleet/model/traffic_ports.h"

namespace stele::fleet {
namespace {

TEST(FleetText, AmountsAsPeopleTypeThem) {
  for (const char* text : {"64m", "64M", "64MB", "64 MiB", "65536k", "67108864", "0.0625g"}) {
    EXPECT_EQ(ParseMemory(text).value_or(-1), 64 << 20) << text;
  }
  for (const char* text : {"", "m", "-1m", "1,5g", "nan", "1e30"}) {
    EXPECT_FALSE(ParseMemory(text).ok()) << text;
  }
  EXPECT_EQ(*ParseCpus("0.2"), 200);
  EXPECT_EQ(*ParseCpus("1.1"), 1100);
  EXPECT_EQ(*ParseTimeSpan("1d 2h30m"), absl::Minutes(26 * 60 + 30));
  for (const char* text : {"2", "-1s", "inf", "d"}) EXPECT_FALSE(ParseTimeSpan(text).ok()) << text;
}

TEST(FleetText, Ports) {
  using Ports = std::vector<Port>;
  EXPECT_EQ(*ParsePorts("80"), (Ports{{80}}));
  EXPECT_EQ(*ParsePorts("0.0.0.0:8080:80/UDP"), (Ports{{80, 8080, "udp"}}));
  EXPECT_EQ(*ParsePorts("[::1]::80"), (Ports{{80, 0, "tcp", "::1"}}));
  EXPECT_EQ(*ParsePorts("90-91:80-81"), (Ports{{80, 90}, {81, 91}}));
  for (const char* text : {"", "http", "90-91:80", "1-65535"}) EXPECT_FALSE(ParsePorts(text).ok());
}

TEST(FleetText, Constraints) {
  EXPECT_EQ(*ParseConstraint("zone=a"), (Constraint{"label.zone", "a"}));
  EXPECT_EQ(*ParseConstraint("node.labels.zone == a"), (Constraint{"label.zone", "a"}));
  EXPECT_EQ(*ParseConstraint("node.hostname!=h1"), (Constraint{"host", "h1", true}));
  EXPECT_FALSE(ParseConstraint("!=a").ok());
}

TEST(FleetAllowances, OnlyTheListedPathMayBeMounted) {
  const auto missing = [](const char* text) {
    return MissingAllowance({.mounts = {"/srv", "/etc/ssl:ro"}},
                            {.image = "a", .mounts = {*ParseMount(text)}});
  };
  EXPECT_EQ(missing("/srv/:/a"), "");
  EXPECT_EQ(missing("/etc/ssl:/a:ro"), "");
  EXPECT_EQ(missing("data:/a"), "");
  EXPECT_EQ(missing("/etc/ssl:/a"), "--allow-mount /etc/ssl");
  EXPECT_EQ(missing("/srv/link:/a"), "--allow-mount /srv/link");
  EXPECT_EQ(missing("/srv/../etc:/a"), "--allow-mount /etc");
  EXPECT_EQ(MissingAllowance({}, {.image = "a", .cap_add = {"SYS_ADMIN"}}), "--allow-privileged");
}

TEST(ProgramVersions, OnlyOneOutsideTheTestedRangeIsNamed) {
  EXPECT_EQ(UntestedVersion("restic", "restic 0.9.6 compiled with go1.14"),
            "restic 0.9, but Stele is tested with 0.14 to 0.19");
  EXPECT_NE(UntestedVersion("nft", "nftables v9.0.6 (Name)"), "");
  EXPECT_EQ(UntestedVersion("docker", "20.10.24+dfsg1"), "");
  EXPECT_EQ(UntestedVersion("haproxy", "HAProxy version 2.6.12-1+deb12u3 2025/10/03"), "");
  EXPECT_EQ(UntestedVersion("lego", "lego version dev linux/amd64"), "");
}

TEST(FleetText, OnlyAListenerBeyondLoopbackCounts) {
  const auto listens = [](const std::string& address, const char* state = "0A") {
    return ListensBeyondLoopback("  sl  local_address rem_address   st\n   0: " + address +
                                 ":1F7F 00000000:0000 " + state + " 0:0\n");
  };
  EXPECT_TRUE(listens("00000000"));
  EXPECT_TRUE(listens("7F10500A"));
  EXPECT_TRUE(listens(std::string(32, '0')));
  EXPECT_FALSE(listens("0210500A", "01"));
  EXPECT_FALSE(listens("0B00007F"));
  EXPECT_FALSE(listens("00000000000000000000000001000000"));
  EXPECT_FALSE(listens("0000000000000000FFFF00000100007F"));
}

}  // namespace
}  // namespace stele::fleet
