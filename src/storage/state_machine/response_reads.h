// The parts of a response that apply leaves out: the results of ranges, and previous key-values.
//
// Apply only notes after which change each of them is to be read. The member that holds the call
// then reads them within a bound, so no log entry needs memory in proportion to the store.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "proto/rpc.pb.h"
#include "src/storage/mvcc/state_machine.h"

namespace stele::storage {

struct ResponseReads {
  struct Read {
    std::uint32_t operation = 0;  // counts the ranges, puts and deletes that the command has run
    Revision last;                // the last change that it sees
    etcdserverpb::RangeRequest request;
  };

  std::vector<Read> reads;            // by operation
  std::shared_ptr<const void> store;  // keeps the engine open while `view` exists
  // Taken when the command's pass ended, so no compaction has removed what the reads need.
  std::shared_ptr<const ReadView> view;
};

// Completes the response. After an error, which is kCancelled if it exceeds the bounds, the
// response holds anything. Any thread.
absl::Status CompleteResponse(RangeBounds bounds, CommandResult* result);

// The same for a command whose response is known to be small. An error becomes its status.
CommandResult Completed(CommandResult result);

}  // namespace stele::storage
