#include "src/stele/kubeadm/pod_changes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"

namespace stele::kubeadm {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr char kImage[] = "registry.example:5000/stele/etcd:3.7.1-stele";
constexpr char kEtcdPod[] = R"(apiVersion: v1
kind: Pod
metadata:
  labels:
    component: etcd
    number: "1"
  name: etcd
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://[fd00::1]:2379
    - --data-dir=/var/lib/etcd
    - --initial-advertise-peer-urls=https://[fd00::1]:2380
    - --initial-cluster=cp1=https://[fd00::1]:2380
    - --listen-client-urls=https://[::1]:2379,https://[fd00::1]:2379
    - --peer-cert-file=/pki/peer.crt
    - --quota-backend-bytes=8589934592
    image: registry.example/etcd:3.5.21-0
    startupProbe:
      failureThreshold: 24
    volumeMounts:
    - mountPath: /var/lib/etcd
      name: data
  hostNetwork: true
  volumes:
  - hostPath:
      path: /mnt/fast/etcd
    name: data
status: {}
)";

Manifest PodOf(const std::string& text) { return Manifest::Parse(text).value(); }

Manifest ApiPod(const std::string& servers) {
  return PodOf("spec:\n  containers:\n  - command:\n    - kube-apiserver\n    - --etcd-servers=" +
               servers + "\nmetadata:\n  annotations:\n    a: b\n");
}

etcdserverpb::MemberListResponse TwoMembers() {
  etcdserverpb::MemberListResponse listed;
  for (const int number : {2, 1}) {
    etcdserverpb::Member* const member = listed.add_members();
    member->set_name(absl::StrCat("cp", number));
    member->add_peerurls(absl::StrCat("https://[fd00::", number, "]:2380"));
    member->add_clienturls(absl::StrCat("https://[fd00::", number, "]:2379"));
  }
  return listed;
}

TEST(ManifestTest, KeepsWhatKubeadmWrote) {
  EXPECT_EQ(PodOf(kEtcdPod).Text(), kEtcdPod);
  const std::string edited =
      "---\n# by hand\n" + absl::StrReplaceAll(kEtcdPod, {{"\n", " \r\n"}}) + "---\n";
  EXPECT_EQ(PodOf(edited).Text(), kEtcdPod);
}

TEST(ManifestTest, FindsFlagsAndPathsAsPeopleWriteThem) {
  Manifest pod = PodOf(R"({spec: {containers: [{command: [etcd, "--a=1"], args: [--b, '2']}]}})");
  EXPECT_EQ(pod.Flag("a") + pod.Flag("b") + pod.Flag("c"), "12");
  pod.SetFlag("b", "3");
  EXPECT_THAT(pod.Text(), HasSubstr("- --b\n    - \"3\"\n"));
  EXPECT_EQ(PodOf(kEtcdPod).HostPath("/var/lib/etcd/a"), "/mnt/fast/etcd/a");
  EXPECT_EQ(PodOf(kEtcdPod).HostPath("/var/lib/etcd2"), std::nullopt);
}

TEST(ManifestTest, ASwitchDoesNotTakeTheNextWord) {
  Manifest pod = PodOf("spec: {containers: [{command: [etcd, --force, --a=1, -b, '2', --last]}]}");
  EXPECT_EQ(pod.Flag("force") + pod.Flag("b") + pod.Flag("last"), "true2true");
  pod.SetFlag("force", "false");
  pod.SetFlag("last", "false");
  EXPECT_THAT(pod.Text(), HasSubstr("- --force=false\n    - --a=1\n"));
  EXPECT_THAT(pod.Text(), testing::EndsWith("\"2\"\n    - --last=false\n"));
}

TEST(ManifestTest, RefusesOtherFiles) {
  for (const char* text : {"", "a", "a: [", "a: 1\n---\nb: 2", "spec: {containers: []}",
                           "a: &x [*x]", "{\"a\": 1},"}) {
    EXPECT_FALSE(Manifest::Parse(text).ok()) << text;
  }
}

TEST(PodChangesTest, TheSidePodSharesNoPortNoDataAndNoLabel) {
  const Manifest side = SideManifest(PodOf(kEtcdPod), TwoMembers(), kImage).value();
  EXPECT_EQ(side.Flag("listen-client-urls"), "https://[::1]:12379,https://[fd00::1]:12379");
  EXPECT_EQ(side.Flag("initial-cluster"),
            "cp1=https://[fd00::1]:12380,cp2=https://[fd00::2]:12380");
  EXPECT_EQ(side.Flag("follow"), "https://[fd00::1]:2379,https://[fd00::2]:2379");
  EXPECT_EQ(side.Flag("data-dir"), "/var/lib/etcd/stele-beside-etcd");
  EXPECT_EQ(side.Flag("quota-backend-bytes"), "8589934592");
  EXPECT_THAT(side.Text(), Not(HasSubstr("component: etcd")));
  EXPECT_THAT(side.Text(), Not(HasSubstr("Probe")));
}

TEST(PodChangesTest, AnUnfinishedJoinIsRefused) {
  etcdserverpb::MemberListResponse listed = TwoMembers();
  listed.mutable_members(0)->set_islearner(true);
  EXPECT_FALSE(SideManifest(PodOf(kEtcdPod), listed, kImage).ok());
}

TEST(PodChangesTest, AVariableThatTheMoveWouldMissIsRefused) {
  const auto is_accepted = [](const std::string& name) {
    const std::string pod = absl::StrReplaceAll(
        kEtcdPod, {{"    image:", "    env: [{name: " + name + ", value: a}]\n    image:"}});
    return SideManifest(PodOf(pod), TwoMembers(), kImage).ok();
  };
  for (const char* name :
       {"ETCD_WAL_DIR", "ETCD_CONFIG_FILE", "ETCD_FORCE_NEW_CLUSTER", "ETCD_LISTEN_METRICS_URLS"}) {
    EXPECT_FALSE(is_accepted(name)) << name;
  }
  EXPECT_TRUE(is_accepted("ETCD_QUOTA_BACKEND_BYTES"));
}

TEST(PodChangesTest, TheFinalPodStartsNoNewCluster) {
  const Manifest etcd = PodOf(kEtcdPod);
  const Manifest last = FinalManifest(etcd, SideManifest(etcd, TwoMembers(), kImage).value());
  EXPECT_EQ(last.image(), kImage);
  EXPECT_EQ(last.Flag("initial-cluster"), "cp1=https://[fd00::1]:2380,cp2=https://[fd00::2]:2380");
  EXPECT_EQ(last.Flag("initial-cluster-state"), "existing");
  EXPECT_THAT(last.Text(), Not(HasSubstr("follow")));
}

TEST(PodChangesTest, TheApiServerGetsItsFormerServersBack) {
  const std::string both = "https://[::1]:2379,https://[fd00::2]:2379";
  const Manifest moved = PodOf(WithServers(ApiPod(both), "https://a:12379").Text());
  EXPECT_EQ(moved.Flag("etcd-servers"), "https://a:12379");
  EXPECT_EQ(OwnServers(moved, PodOf(kEtcdPod)), "https://[::1]:2379");
  EXPECT_EQ(WithServers(moved, FormerServers(moved)).Text(), ApiPod(both).Text());
}

TEST(PodChangesTest, ConfiguresBothVersionsOfKubeadm) {
  const std::string once =
      ConfigurationWithStele(
          "apiVersion: kubeadm.k8s.io/v1beta4\netcd:\n  local:\n    extraArgs:\n"
          "    - {name: a, value: \"1\"}\n",
          kImage)
          .value();
  EXPECT_THAT(once, HasSubstr("- name: a\n      value: \"1\"\n    - name: snapshot-format\n"));
  EXPECT_THAT(
      once, HasSubstr("imageRepository: registry.example:5000/stele\n    imageTag: 3.7.1-stele\n"));
  EXPECT_THAT(once, HasSubstr("- name: initial-cluster-state\n      value: existing\n"));
  EXPECT_EQ(ConfigurationWithStele(once, kImage).value(), once);
  EXPECT_THAT(ConfigurationWithStele("apiVersion: kubeadm.k8s.io/v1beta3\netcd:\n", kImage).value(),
              HasSubstr("extraArgs:\n      snapshot-format: etcd\n"));
  EXPECT_FALSE(ConfigurationWithStele("etcd: {external: {}}", kImage).ok());
}

TEST(PodChangesTest, NoOverrideMayNameThisEtcd) {
  const auto with = [](const std::string& flag) {
    return Manifest::Parse("spec: {containers: [{command: [a, '" + flag + "']}]}").value();
  };
  const auto check = [&](const std::string& url) {
    return CheckOverrides(with("--etcd-servers-overrides=/events#" + url),
                          with("--listen-client-urls=https://127.0.0.1:2379"),
                          with("--follow=https://10.0.0.1:2379,https://10.0.0.2:2379"));
  };
  EXPECT_FALSE(check("https://127.0.0.1:2379").ok());
  EXPECT_FALSE(check("https://10.0.0.2:2379").ok());
  EXPECT_TRUE(check("https://10.0.0.2:2383").ok());
}

TEST(PodChangesTest, TheImageMustSuitKubeadm) {
  for (const char* image :
       {kImage, "a/etcd:3.7.10", "a/etcd:3.7.1-stele.0.8.0", "a/etcd:3.7.1-0a-b"}) {
    EXPECT_TRUE(CheckImage(image).ok()) << image;
  }
  for (const char* image :
       {"localhost/stele:0.7.0", "a/etcd:latest", "a/etcd:3.5.21-0", "etcd:3.7.1", "a/etcd:3.7.1.0",
        "a/etcd:3.7.", "a/etcd:3.7.01", "a/etcd:3.7.1-", "a/etcd:3.7.1-a_b",
        "a/etcd:3.7.1-stele.2027.01.09", "a/etcd:3.7.1-stele@sha256:01"}) {
    EXPECT_FALSE(CheckImage(image).ok()) << image;
  }
}

}  // namespace
}  // namespace stele::kubeadm
