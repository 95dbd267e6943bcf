#include "src/stele/kubeadm/pod_changes.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <ranges>
#include <regex>
#include <span>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "src/base/status_macros.h"
#include "src/base/url.h"

namespace stele::kubeadm {
namespace {

constexpr char kImageName[] = "/etcd:";

// Backup jobs that run etcd's own etcdutl need that format.
constexpr char kFormatFlag[] = "snapshot-format";

void UseStele(Manifest& manifest, const std::string& image) {
  SetText(MakeField(manifest.container(), {"image"}), image);
  manifest.SetFlag(kFormatFlag, "etcd");
}

// kubeadm finds etcd by its labels and its annotation. The other probes would restart a member
// that waits for the next node.
void MakeSidePod(Manifest& side) {
  Tree& metadata = MakeField(side.pod(), {"metadata"});
  RemoveField(metadata, "annotations");
  RemoveField(metadata, "labels");
  SetText(MakeField(metadata, {"labels", "component"}), "stele");
  SetText(MakeField(metadata, {"name"}), "stele");
  Tree& container = side.container();
  for (const char* field : {"ports", "livenessProbe", "readinessProbe", "startupProbe"}) {
    RemoveField(container, field);
  }
  SetText(MakeField(container, {"name"}), "stele");
  MakeField(side.pod(), {"spec", "containers"}).children.resize(1);
}

// Whether it is a semantic version of etcd 3.7, such as 3.7.1-stele.0.8.0.
bool IsVersionTag(const std::string& tag) {
  const std::string number = "(0|[1-9][0-9]*)";
  const std::string part = "(" + number + "|[0-9]*[-A-Za-z][-0-9A-Za-z]*)";
  return std::regex_match(tag,
                          std::regex("3[.]7[.]" + number + "(-" + part + "([.]" + part + ")*)?"));
}

constexpr std::array kUnsupportedFlags = {"config-file", "wal-dir", "discovery-srv"};
constexpr std::array kFlagsWithPorts = {"advertise-client-urls", "initial-advertise-peer-urls",
                                        "initial-cluster",       "listen-client-http-urls",
                                        "listen-client-urls",    "listen-metrics-urls",
                                        "listen-peer-urls"};
constexpr std::array kReplacedFlags = {"force-new-cluster", "initial-cluster-state",
                                       "initial-cluster-token"};

// etcd also takes each flag from a variable, which kubeadm sets from `etcd.local.extraEnvs`.
absl::Status CheckSettings(const Manifest& etcd) {
  for (const char* flag : kUnsupportedFlags) {
    if (etcd.Flag(flag).empty()) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("etcd runs with --", flag, ", which this way of moving does not support"));
  }
  using Flags = std::span<const char* const>;
  for (const char* flag : std::array<Flags, 3>{kUnsupportedFlags, kFlagsWithPorts, kReplacedFlags} |
                              std::views::join) {
    const std::string name = absl::StrReplaceAll(absl::AsciiStrToUpper(flag), {{"-", "_"}});
    if (!etcd.HasVariable("ETCD_" + name)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "etcd runs with the variable ETCD_", name,
        ", which this way of moving does not support; remove it from etcd.yaml and from "
        "etcd.local.extraEnvs, or give it as a flag"));
  }
  return absl::OkStatus();
}

}  // namespace

std::string WithPortsMoved(const std::string& urls, int offset) {
  std::vector<std::string> moved = server::SplitList(urls);
  for (std::string& url : moved) {
    while (url.ends_with('/')) url.pop_back();
    const std::size_t digits = url.rfind(':') + 1;
    if (int port = 0; absl::SimpleAtoi(url.substr(digits), &port)) {
      url = absl::StrCat(url.substr(0, digits), port + offset);
    }
  }
  return absl::StrJoin(moved, ",");
}

absl::Status CheckImage(const std::string& image) {
  const std::size_t name = image.find(kImageName);
  if (name != std::string::npos && name > 0 && std::ranges::all_of(image, absl::ascii_isgraph) &&
      IsVersionTag(image.substr(name + sizeof(kImageName) - 1))) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "kubeadm needs an image named REPOSITORY/etcd:TAG whose tag is a semantic version that "
      "begins with etcd's, without a digest or a number with a leading zero; tag "
      "Stele's image like registry.example/stele/etcd:3.7.1-stele");
}

absl::StatusOr<Manifest> SideManifest(Manifest etcd, const etcdserverpb::MemberListResponse& listed,
                                      const std::string& image) {
  STELE_TRY(CheckSettings(etcd));
  std::vector<std::string> peers;
  std::vector<std::string> sources;
  for (const etcdserverpb::Member& member : listed.members()) {
    if (member.islearner() || member.clienturls().empty()) {
      return absl::FailedPreconditionError(
          absl::StrCat("etcd's member ", absl::Hex(member.id()),
                       " is a learner or has not started; finish its join, or remove it"));
    }
    for (const std::string& url : member.peerurls()) peers.push_back(member.name() + "=" + url);
    sources.push_back(member.clienturls(0));
  }
  std::ranges::sort(peers);
  std::ranges::sort(sources);
  Manifest side = std::move(etcd);
  side.SetFlag("initial-cluster", absl::StrJoin(peers, ","));
  for (const char* flag : kFlagsWithPorts) {
    if (!side.Flag(flag).empty()) side.SetFlag(flag, WithPortsMoved(side.Flag(flag), kPortOffset));
  }
  side.SetFlag("data-dir", absl::StrCat(side.Flag("data-dir"), "/", kSideFolder));
  side.SetFlag("initial-cluster-state", "new");
  side.SetFlag("initial-cluster-token",
               absl::StrCat("stele-", absl::Hex(listed.header().cluster_id())));
  if (!side.Flag("force-new-cluster").empty()) side.SetFlag("force-new-cluster", "false");
  // kubeadm has one CA for both ports, and the peer certificate is also one for a client.
  side.SetFlag("follow", absl::StrJoin(sources, ","));
  side.SetFlag("follow-cacert", side.Flag("trusted-ca-file"));
  side.SetFlag("follow-cert", side.Flag("peer-cert-file"));
  side.SetFlag("follow-key", side.Flag("peer-key-file"));
  UseStele(side, image);
  MakeSidePod(side);
  return side;
}

Manifest FinalManifest(Manifest etcd, const Manifest& side) {
  etcd.SetFlag("initial-cluster", WithPortsMoved(side.Flag("initial-cluster"), -kPortOffset));
  etcd.SetFlag("initial-cluster-state", "existing");
  if (!etcd.Flag("force-new-cluster").empty()) etcd.SetFlag("force-new-cluster", "false");
  UseStele(etcd, side.image());
  return etcd;
}

absl::Status CheckOverrides(const Manifest& api, const Manifest& etcd, const Manifest& side) {
  for (const std::string& url :
       server::SplitList(etcd.Flag("listen-client-urls") + "," + side.Flag("follow"))) {
    if (!absl::StrContains(api.Flag("etcd-servers-overrides"), url)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("the API server's --etcd-servers-overrides names ", url,
                     ", which is this etcd; remove that override on every node first"));
  }
  return absl::OkStatus();
}

std::string FormerServers(const Manifest& api) {
  const std::string noted = api.Annotation(kFormerServersNote);
  return noted.empty() ? api.Flag("etcd-servers") : noted;
}

std::string OwnServers(const Manifest& api, const Manifest& etcd) {
  const std::vector<std::string> own =
      server::SplitList(etcd.Flag("listen-client-urls") + "," + etcd.Flag("advertise-client-urls"));
  std::vector<std::string> servers = server::SplitList(FormerServers(api));
  std::erase_if(servers,
                [&own](const std::string& url) { return !std::ranges::contains(own, url); });
  return servers.empty() ? etcd.Flag("advertise-client-urls") : absl::StrJoin(servers, ",");
}

Manifest WithServers(Manifest api, const std::string& servers) {
  const std::string former = FormerServers(api);
  api.SetFlag("etcd-servers", servers);
  Tree& notes = MakeField(api.pod(), {"metadata", "annotations"});
  RemoveField(notes, kFormerServersNote);
  if (servers != former) SetText(MakeField(notes, {kFormerServersNote}), former);
  return api;
}

absl::StatusOr<std::string> ConfigurationWithStele(const std::string& text,
                                                   const std::string& image) {
  STELE_TRY_ASSIGN(Tree configuration, ParseDocument(text));
  if (FieldAt(configuration, {"etcd", "external"}) != nullptr) {
    return absl::FailedPreconditionError("it names an external etcd");
  }
  const bool has_map_of_flags = TextAt(configuration, {"apiVersion"}).ends_with("/v1beta3");
  Tree& local = MakeField(configuration, {"etcd", "local"});
  const std::size_t name_at = image.find(kImageName);
  SetText(MakeField(local, {"imageRepository"}), image.substr(0, name_at));
  SetText(MakeField(local, {"imageTag"}), image.substr(name_at + sizeof(kImageName) - 1));
  Tree& flags = MakeField(local, {"extraArgs"});
  const auto set = [&](const std::string& name, const std::string& value) {
    if (has_map_of_flags) return SetText(MakeField(flags, {name}), value);
    flags.kind = Tree::Kind::kList;
    std::erase_if(flags.children, [&](const Tree& flag) { return TextAt(flag, {"name"}) == name; });
    Tree& flag = flags.children.emplace_back();
    SetText(MakeField(flag, {"name"}), name);
    SetText(MakeField(flag, {"value"}), value);
  };
  set(kFormatFlag, "etcd");
  // An upgrade lists only the node itself, so a member that lost its data would bootstrap.
  set("initial-cluster-state", "existing");
  return DocumentText(configuration);
}

}  // namespace stele::kubeadm
