#include "src/stele/kubeadm/move_steps.h"

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/url.h"
#include "src/client/boot_time.h"
#include "src/client/txn_builder.h"
#include "src/command/go_text.h"
#include "src/command/poll.h"
#include "src/command/result.h"
#include "src/command/runner.h"
#include "src/stele/follow/request.h"
#include "src/stele/kubeadm/kubectl.h"
#include "src/stele/kubeadm/node_survey.h"
#include "src/stele/kubeadm/pod_changes.h"
#include "src/stele/offline/running_etcd.h"

namespace stele::kubeadm {
namespace {

using stelepb::FollowRequest;

constexpr char kTurnKey[] = "/stele/kubeadm/turn";
constexpr std::int64_t kTurnSeconds = 120;
// kubeadm waits as long for a static Pod.
constexpr absl::Duration kPodPatience = absl::Minutes(5);
// The kubelet reads the manifests every 20 s, so by now it would not start a removed Pod again.
constexpr absl::Duration kKubeletPatience = absl::Seconds(45);

// `problem` is empty once the outcome is there. `what` is said if that takes a while.
absl::Status Await(const std::string& what, const std::function<std::string()>& problem,
                   absl::Duration patience = kPodPatience) {
  bool has_told = false;
  for (const cli::Poll poll(absl::Seconds(1), patience);;) {
    const std::string found = problem();
    if (found.empty()) return absl::OkStatus();
    if (!std::exchange(has_told, true)) cli::Tell("Waiting until " + what + ".\n");
    if (!poll.Wait()) {
      return absl::UnknownError(absl::StrCat("gave up waiting until ", what, ": ", found,
                                             ". Correct that, and run the command again"));
    }
  }
}

// The program's manifest must be gone. A kubelet that has started since then, as after a reboot,
// leaves the Pod running until it reaches an API server, which may be waiting for this step.
absl::Status AwaitStop(const std::string& program, const std::string& open_file) {
  absl::Duration signal_at = client::BootTime() + kKubeletPatience;
  return Await(program + " has stopped", [&] {
    const std::optional<cli::RunningEtcd> process = cli::FindRunningEtcd(open_file);
    if (process && client::BootTime() >= signal_at) {
      cli::Tell("The kubelet has not stopped " + program + ", so this command does.\n");
      kill(process->pid, SIGTERM);
      signal_at = absl::InfiniteDuration();
    }
    return process ? "it still runs; does the kubelet run?" : "";
  });
}

absl::Status AwaitApiServer(const Manifest& api, const std::string& servers) {
  return Await("the API server is ready", [&] {
    return IsApiServerCurrent(api, servers)
               ? ""
               : "see its log with `crictl ps --all` and `crictl logs`";
  });
}

absl::Status PointApiServer(const NodeFiles& files, const std::string& servers) {
  STELE_TRY(WriteManifest(kApiPath, WithServers(files.api, servers)));
  return AwaitApiServer(files.api, servers);
}

// The leader refuses a switch for some seconds after etcd has had a client, or after another one.
absl::Status Switch(const NodeFiles& files, FollowRequest::Action action, const std::string& what) {
  const std::unique_ptr<Store> stele = Store::OfStele(files);
  STELE_TRY_ASSIGN(const client::Caller caller, stele->Caller());
  FollowRequest request;
  request.set_action(action);
  request.set_keeps_source(action == FollowRequest::PROMOTE);
  return Await(
      what,
      [&] {
        return std::string(follow::Request(stele->session(), caller, request).status().message());
      },
      absl::Seconds(45));
}

absl::Status RemoveStele(const NodeFiles& files) {
  STELE_TRY(MoveFile(kSidePath, kRemovedSidePath));
  STELE_TRY(AwaitStop("Stele", files.side_dir() + "/LOCK"));
  STELE_TRY_ASSIGN(const auto kept,
                   SetAside(files.side_dir(), files.data_dir + "/stele-after-going-back"));
  if (!kept.empty()) {
    cli::Tell("Stele's data is in " + kept + ". Delete it when you no longer need it.\n");
  }
  return RemoveFile(kRemovedSidePath);
}

absl::Status CheckRoom(const NodeFiles& files, const Manifest& side) {
  constexpr std::uintmax_t kCopies = 3;
  for (const char* flag :
       {"advertise-client-urls", "initial-advertise-peer-urls", "listen-metrics-urls"}) {
    if (!Listens(side.Flag(flag))) continue;
    return absl::FailedPreconditionError("Stele needs " + side.Flag(flag) +
                                         ", where another program listens");
  }
  std::error_code error;
  const std::uintmax_t needed =
      kCopies * std::filesystem::file_size(files.data_dir + "/member/snap/db", error);
  if (error || std::filesystem::space(files.data_dir, error).available >= needed) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat("Stele needs ", cli::FormatByteSize(needed),
                                                    " of free space in ", files.data_dir));
}

absl::StatusOr<Manifest> PlanSidePod(const NodeFiles& files, const std::string& image) {
  if (files.stage == Stage::kBeside) {
    Manifest side = *files.side;
    if (!image.empty()) SetText(MakeField(side.container(), {"image"}), image);
    return side;
  }
  if (image.empty()) {
    return absl::InvalidArgumentError("the first step needs Stele's image: add --image");
  }
  const std::unique_ptr<Store> etcd = Store::OfEtcd(files);
  STELE_TRY_ASSIGN(const client::Caller caller, etcd->Caller());
  const auto listed = caller.client->MemberList(/*linearizable=*/true, caller.options);
  if (!listed.ok()) {
    return absl::UnknownError(absl::StrCat("etcd does not answer: ", listed.status().message()));
  }
  if (listed->members_size() < 3) {
    cli::Warn("with fewer than three control plane nodes, the API is down during some steps");
  }
  absl::StatusOr<Manifest> side = SideManifest(files.etcd, *listed, image);
  if (!side.ok()) return side;
  STELE_TRY(ConfigureKubeadm(image, /*is_dry_run=*/true));
  STELE_TRY(CheckOverrides(files.api, files.etcd, *side));
  STELE_TRY(CheckRoom(files, *side));
  return side;
}

absl::Status StartStele(const NodeFiles& files, const std::string& image, bool is_dry_run) {
  // Data of an earlier attempt belongs to another cluster.
  if (files.stage != Stage::kBeside && !is_dry_run && !image.empty()) STELE_TRY(RemoveStele(files));
  const absl::StatusOr<Manifest> side = PlanSidePod(files, image);
  if (!side.ok() || is_dry_run) return side.status();
  STELE_TRY(WriteManifest(kSidePath, *side));
  const std::string node = side->Flag("name");
  int refusals = 0;
  bool listens = false;
  // A Pod that cannot start ends the wait early. The first reports may be those of a former image.
  absl::Status status = Await("Stele listens", [&]() -> std::string {
    constexpr int kRefusalsMax = 20;
    listens = Listens(side->Flag("initial-advertise-peer-urls"));
    const std::string reason = listens ? "" : WhyPodWaits(node);
    refusals = reason.empty() || reason == "ContainerCreating" ? 0 : refusals + 1;
    return listens || refusals == kRefusalsMax ? "" : "does the kubelet run?";
  });
  if (!status.ok() || listens) return status;
  return absl::UnknownError(
      absl::StrCat("Stele's Pod does not start: ", WhyPodWaits(node),
                   ". See `kubectl --namespace kube-system describe pod stele-", node,
                   "`, and run the command again with the right --image, or with --back"));
}

absl::Status RemoveEtcd(const NodeFiles& files) {
  const std::unique_ptr<Store> stele = Store::OfStele(files);
  const absl::StatusOr<client::Caller> caller = stele->Caller();
  STELE_TRY_ASSIGN(const auto followed,
                   caller.ok() ? client::Follow(*caller, {}) : caller.status());
  absl::Status status;
  if (!followed.plan().is_finished()) {
    status = Switch(files, FollowRequest::FINISH, "etcd is frozen");
  }
  if (status.ok()) status = ConfigureKubeadm(files.side->image(), /*is_dry_run=*/false);
  return status.ok() ? MoveFile(kEtcdPath, kRemovedEtcdPath) : status;
}

// The other members then dial a closed port, but this one still reaches them.
absl::Status AnnouncePeerUrls(const NodeFiles& files) {
  const std::unique_ptr<Store> stele = Store::OfStele(files);
  STELE_TRY_ASSIGN(const client::Caller caller, stele->Caller());
  STELE_TRY_ASSIGN(const auto listed,
                   caller.client->MemberList(/*linearizable=*/true, caller.options));
  const auto own =
      std::ranges::find(listed.members(), files.etcd.Flag("name"), &etcdserverpb::Member::name);
  if (own == listed.members().end()) {
    return absl::NotFoundError("Stele has no member with this node's name");
  }
  const std::vector<std::string> urls =
      server::SplitList(files.etcd.Flag("initial-advertise-peer-urls"));
  if (std::ranges::is_permutation(urls, own->peerurls())) return absl::OkStatus();
  return caller.client->MemberUpdate(own->id(), urls, caller.options).status();
}

absl::Status SwapData(const NodeFiles& files) {
  std::error_code ignored;
  if (!std::filesystem::exists(files.side_dir() + "/member", ignored)) return absl::OkStatus();
  STELE_TRY(AwaitStop("Stele", files.side_dir() + "/LOCK"));
  STELE_TRY_ASSIGN(const auto kept,
                   SetAside(files.data_dir + "/member", files.data_dir + "/etcd-before-stele"));
  if (!kept.empty()) {
    cli::Tell("etcd's data is in " + kept + ". Delete it when you no longer need it.\n");
  }
  absl::Status moved = MoveFile(files.side_dir() + "/member", files.data_dir + "/member");
  // The directory stays if it has anything but its lock.
  if (moved.ok()) std::filesystem::remove(files.side_dir() + "/LOCK", ignored);
  if (moved.ok()) std::filesystem::remove(files.side_dir(), ignored);
  return moved;
}

absl::Status TakePlace(NodeFiles files) {
  const std::string servers = OwnServers(files.api, files.etcd);
  absl::Status status;
  if (files.stage == Stage::kEtcdRemoved) {
    // In this order, the API server never reaches etcd, and never serves without a store.
    status = AwaitStop("etcd", files.data_dir + "/member/snap/db");
    if (status.ok()) status = WriteManifest(kApiPath, WithServers(files.api, servers));
    if (status.ok()) {
      status = Await("the API server has stopped", [&servers] {
        return RunsApiServerWithout(servers) ? "it still runs; does the kubelet run?" : "";
      });
    }
    if (status.ok()) {
      status = Await("Stele knows the new peer URL",
                     [&files] { return std::string(AnnouncePeerUrls(files).message()); });
    }
    if (status.ok()) status = MoveFile(kSidePath, kRemovedSidePath);
    files.stage = Stage::kSwapping;
  }
  if (status.ok()) status = SwapData(files);
  if (status.ok()) status = WriteManifest(kEtcdPath, FinalManifest(files.etcd, *files.side));
  if (status.ok()) status = Await("every member serves", [&files] { return MemberProblem(files); });
  if (status.ok()) status = AwaitApiServer(files.api, servers);
  if (status.ok()) status = RemoveFile(kRemovedEtcdPath);
  return status.ok() ? RemoveFile(kRemovedSidePath) : status;
}

}  // namespace

absl::Status RunStep(Step step, const NodeFiles& files, const std::string& image, bool is_dry_run) {
  if (step == Step::kStartStele) return StartStele(files, image, is_dry_run);
  if (is_dry_run) return absl::OkStatus();
  switch (step) {
    case Step::kUseStele:
      return PointApiServer(files, SideServers(*files.side));
    case Step::kPromote:
      return Switch(files, FollowRequest::PROMOTE, "etcd has no clients, and Stele has taken over");
    case Step::kRemoveEtcd:
      return RemoveEtcd(files);
    case Step::kTakePlace:
      return TakePlace(files);
    case Step::kRestoreServers:
      return PointApiServer(files, FormerServers(files.api));
    case Step::kReturn:
      return Switch(files, FollowRequest::BACK, "etcd has taken over");
    default:
      return RemoveStele(files);
  }
}

absl::StatusOr<std::string> TakeTurn(const NodeFiles& files) {
  const std::unique_ptr<Store> stele = Store::OfStele(files);
  STELE_TRY_ASSIGN(const client::Caller caller, stele->Caller());
  client::Client& client = *caller.client;
  const std::string node = files.etcd.Flag("name");
  STELE_TRY_ASSIGN(const auto held,
                   client.Range(client::GetOf(client::KeyRange::One(kTurnKey)), caller.options));
  if (!held.kvs().empty() && held.kvs(0).value() != node) return held.kvs(0).value();
  STELE_TRY_ASSIGN(const auto lease, client.LeaseGrant(kTurnSeconds, 0, caller.options));
  STELE_TRY_ASSIGN(const auto taken,
                   client::TxnBuilder()
                       .When(client::ModRevisionOf(kTurnKey) ==
                             (held.kvs().empty() ? 0 : held.kvs(0).mod_revision()))
                       .Then(client::PutOf(kTurnKey, node, {.lease = lease.id()}))
                       .Commit(client, caller.options));
  return taken.succeeded() ? "" : "another node";
}

void EndTurn(const NodeFiles& files) {
  const std::unique_ptr<Store> stele = Store::OfStele(files);
  const absl::StatusOr<client::Caller> caller = stele->Caller();
  if (!caller.ok()) return;
  // Otherwise its lease ends it.
  client::TxnBuilder()
      .When(client::ValueOf(kTurnKey) == files.etcd.Flag("name"))
      .Then(client::DeleteOf(client::KeyRange::One(kTurnKey)))
      .Commit(*caller->client, caller->options)
      .IgnoreError();
}

}  // namespace stele::kubeadm
