#include "src/server/api/leader_responses.h"

#include <array>

#include "proto/election.pb.h"
#include "src/server/api/bounded_read.h"
#include "src/server/rpc/errors.h"
#include "src/server/rpc/headers.h"

namespace stele::server {

void LeaderResponses::Write(Call& call, std::int64_t revision, const mvccpb::KeyValue& leader) {
  v3electionpb::LeaderResponse head;
  FillHeader(*facts_, revision, head.mutable_header());
  v3electionpb::LeaderResponse rest;
  *rest.mutable_kv() = leader;
  std::string bytes = rest.SerializeAsString();
  if (large_ == nullptr || bytes.size() <= kSmallResponseBytes) {
    return call.Write(head.SerializeAsString() + bytes);
  }
  const std::array parts = {std::make_shared<const std::string>(head.SerializeAsString()),
                            Share(leader.mod_revision(), std::move(bytes))};
  parts[1] == nullptr ? call.Finish(TooManyRequestsError()) : call.Write(parts);
}

Call::Bytes LeaderResponses::Share(std::int64_t mod_revision, std::string bytes) {
  const std::lock_guard lock(mutex_);
  std::erase_if(unread_, [](const auto& each) { return each.second.expired(); });
  for (auto [each, end] = unread_.equal_range(mod_revision); each != end; ++each) {
    Call::Bytes held = each->second.lock();
    if (held != nullptr && *held == bytes) return held;
  }
  AnswerMemory& memory = large_->memory();
  if (memory.bytes() >= memory.limit()) return nullptr;
  Call::Bytes held = memory.Hold(std::move(bytes));
  unread_.emplace(mod_revision, held);
  return held;
}

}  // namespace stele::server
