#include "bench/paths/three_members.h"

#include <cstdlib>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "src/raft/check.h"
#include "src/server/peer/codec.h"

namespace stele::paths {
namespace {

// A founding member asks the others whether the cluster exists already. Nobody answers.
class SilentNetwork final : public server::PeerNetwork {
 public:
  server::TaskLoop& loop() override { std::abort(); }
  std::unique_ptr<server::PeerConnection> NewConnection(
      const std::string& /*url*/, server::ConnectionOwner* /*owner*/) override {
    std::abort();
  }
  absl::StatusOr<std::string> CallOnce(const std::string& /*url*/, const std::string& /*path*/,
                                       const std::string& /*request*/,
                                       absl::Duration /*timeout*/) override {
    return absl::UnavailableError("not started");
  }
};

// Only identifies the member; nothing listens or connects.
std::string PeerUrl(int member) { return fmt::format("http://127.0.0.{}:2380", member); }

std::vector<raft::Message> DecodeFrame(const std::string& bytes) {
  stelepb::PeerFrame frame;
  STELE_CHECK(frame.ParseFromString(bytes));
  std::vector<raft::Message> messages;
  for (stelepb::RaftMessage& wire : *frame.mutable_messages()) {
    std::optional<raft::Message> message = server::DecodeMessage(std::move(wire));
    STELE_CHECK(message.has_value());
    messages.push_back(*std::move(message));
  }
  return messages;
}

}  // namespace

ThreeMembers::ThreeMembers(const std::string& dir) : network_(std::make_unique<SilentNetwork>()) {
  const std::string cluster =
      fmt::format("--initial-cluster=m1={},m2={},m3={}", PeerUrl(1), PeerUrl(2), PeerUrl(3));
  for (int i = 1; i <= 3; ++i) {
    members_.push_back(std::make_unique<OneMember>(
        fmt::format("{}/m{}", dir, i),
        MemberSetup{.flags = {fmt::format("--name=m{}", i),
                              "--initial-advertise-peer-urls=" + PeerUrl(i), cluster},
                    .network = network_.get(),
                    .seed = static_cast<std::uint64_t>(i)}));
  }
  leader().replica().raft_loop().Post(server::CampaignInput{});
  Run();
  STELE_CHECK(leader().replica().facts().is_leader);
}

void ThreeMembers::Run() {
  for (bool sent = true; sent;) {
    sent = false;
    for (const auto& member : members_) {
      member->RunRooms();
      const std::vector<raft::Message> messages = member->TakeSent();
      if (messages.empty()) continue;
      Deliver(messages);
      sent = true;
    }
  }
}

void ThreeMembers::Deliver(const std::vector<raft::Message>& messages) {
  for (const auto& receiver : members_) {
    stelepb::PeerFrame frame;
    for (const raft::Message& message : messages) {
      if (message.to != receiver->replica().identity().self) continue;
      server::EncodeMessage(message, frame.add_messages());
    }
    if (frame.messages().empty()) continue;
    receiver->replica().raft_loop().Post(server::PeerInput{DecodeFrame(frame.SerializeAsString())});
  }
}

}  // namespace stele::paths
