#include "src/storage/member/replay_log.h"

#include <cstdint>
#include <vector>

#include "absl/strings/str_cat.h"

namespace stele::server {

absl::Status ReplayLog(const storage::LogStore& log, raft::Index last,
                       storage::StateMachine* state_machine) {
  constexpr std::uint64_t kBatchBytes = std::uint64_t{4} << 20U;
  while (state_machine->applied_index() < last) {
    const raft::Index next = state_machine->applied_index().Next();
    std::vector<raft::Entry> entries;
    const raft::LogReadStatus read = log.Entries(next, last.Next(), kBatchBytes, &entries);
    if (read != raft::LogReadStatus::kOk || entries.empty()) {
      return absl::DataLossError(
          absl::StrCat("has no entry ", next.value, ", but had up to ", last.value));
    }
    storage::ApplyOutput output;
    absl::Status status = state_machine->ApplyPrefix(entries, &output);
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace stele::server
