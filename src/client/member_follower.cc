#include "src/client/member_follower.h"

#include <pthread.h>

#include <csignal>
#include <optional>
#include <utility>

#include "proto/rpc.grpc.pb.h"
#include "src/client/connections.h"

namespace stele::client {
namespace {

// Most commands have ended by then, and cause no further request.
constexpr absl::Duration kFirstListAfter = absl::Milliseconds(300);
constexpr absl::Duration kListInterval = absl::Seconds(2);
// The destructor may wait this long. Channels go on connecting afterwards.
constexpr absl::Duration kListDialTimeout = absl::Milliseconds(100);
constexpr absl::Duration kListTimeout = absl::Seconds(3);

}  // namespace

MemberFollower::MemberFollower(std::shared_ptr<Connections> connections, MemberMemory memory)
    : connections_(std::move(connections)), memory_(std::move(memory)) {
  if (!connections_->IsManaged()) return;
  connections_->SetLearned(memory_.urls);
  // The thread must not take signals that the program blocks later in order to wait for them.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &before);
  thread_ = std::jthread([this](const std::stop_token& stop) { Run(stop); });
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

std::vector<std::string> MemberFollower::learned() const { return connections_->learned(); }

void MemberFollower::Run(const std::stop_token& stop) {
  const std::stop_callback wake(stop, [this] { stopped_.Set(); });
  std::vector<std::string> known;
  for (absl::Duration pause = kFirstListAfter; stopped_.PauseUntil(BootTime() + pause);
       pause = kListInterval) {
    std::vector<std::string> urls = AskForUrls(stop);
    if (urls.empty() || urls == known) continue;
    connections_->SetLearned(urls);
    known.clear();
    if (!memory_.save || memory_.save(urls)) known = std::move(urls);
  }
}

std::vector<std::string> MemberFollower::AskForUrls(const std::stop_token& stop) const {
  const std::optional<Connection> connection = connections_->TryPick(TimeLimit(kListDialTimeout));
  if (!connection) return {};
  const TimeLimit limit(kListTimeout);
  grpc::ClientContext context;
  context.set_deadline(ToDeadline(limit));
  const std::stop_callback cancel(stop, [&context] { context.TryCancel(); });
  Credentials& credentials = connections_->credentials();
  std::string token;
  etcdserverpb::MemberListResponse listed;
  absl::Status status =
      credentials.Sign(connection->channel, limit,
                       /*requires_leader=*/connections_->endpoint_count() > 1, &context, &token);
  if (status.ok()) {
    status = ToStatus(
        etcdserverpb::Cluster::Stub(connection->channel).MemberList(&context, {}, &listed));
  }
  if (!status.ok()) {
    if (!credentials.Renews(token, status)) connections_->MarkFailed(*connection, status);
    return {};
  }
  std::vector<std::string> urls;
  for (const bool learners : {false, true}) {
    for (const etcdserverpb::Member& member : listed.members()) {
      if (member.islearner() == learners && !member.clienturls().empty()) {
        urls.push_back(member.clienturls(0));
      }
    }
  }
  return urls;
}

}  // namespace stele::client
