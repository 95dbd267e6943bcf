// Entries of the log that clients' commands have become: every member must get the same state out
// of them, whatever they say and however they are taken together.
#include <string>
#include <vector>

#include "proto/command.pb.h"
#include "src/raft/check.h"
#include "src/server/api/validate.h"
#include "src/storage/deep_message.h"
#include "src/storage/mvcc/state_machine.h"
#include "src/storage/state_machine/packed_txn.h"
#include "tests/fuzz/fuzz_target.h"
#include "tests/storage/engine/mem_engine.h"

namespace stele::storage {
namespace {

// What a member would have proposed; others never get into the log, and a member that does not know
// an operation stops, lest it go on with another state than the rest.
bool IsProposed(const stelepb::Command& command) {
  constexpr int kOpsMax = 128;
  switch (command.operation_case()) {
    case stelepb::Command::OPERATION_NOT_SET:
      return false;
    case stelepb::Command::kPut:
      return server::ValidatePut(command.put()).ok();
    case stelepb::Command::kDeleteRange:
      return server::ValidateDeleteRange(command.delete_range()).ok();
    case stelepb::Command::kTxn:
      return server::ValidateTxn(command.txn(), kOpsMax).ok();
    case stelepb::Command::kAuth:
      return command.auth().change_case() != stelepb::AuthChange::CHANGE_NOT_SET;
    default:
      return true;
  }
}

std::vector<raft::Entry> EntriesOf(fuzz::Input in) {
  std::vector<raft::Entry> entries;
  stelepb::Command command;
  std::uint64_t index = 0;
  while (!in.empty()) {
    const std::string_view bytes = in.TakeCounted();
    if (!ParseDeepMessage(bytes, kCommandDepthMax, &command)) continue;
    if (!UnpackTxn(&command).has_value() || !IsProposed(command)) continue;
    entries.push_back({{raft::Index{++index}, raft::Term{1}}, {}, std::string(bytes)});
  }
  command.Clear();
  command.mutable_state_check();
  entries.push_back({{raft::Index{++index}, raft::Term{1}}, {}, command.SerializeAsString()});
  return entries;
}

struct Member {
  Member() : machine(*StateMachine::Open(&engine, {})) {}

  void Apply(const std::vector<raft::Entry>& entries) {
    STELE_CHECK(machine->Apply(entries, &output).ok());
  }

  MemEngine engine;
  std::unique_ptr<StateMachine> machine;
  ApplyOutput output;
};

void Run(std::string_view input) {
  const std::vector<raft::Entry> entries = EntriesOf(fuzz::Input(input));
  Member together;
  together.Apply(entries);
  Member one_by_one;
  for (const raft::Entry& entry : entries) one_by_one.Apply({entry});

  STELE_CHECK(together.output.state_checks.back().digest ==
              one_by_one.output.state_checks.back().digest);
  const auto hash = together.machine->View()->HashAll();
  STELE_CHECK(hash.ok() && *hash == *one_by_one.machine->View()->HashAll());
}

const fuzz::Registration kTarget("apply", Run);

}  // namespace
}  // namespace stele::storage
