// The differences of a range between two revisions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "src/command/stele_calls.h"

namespace stele::client {

// At least one side is set.
struct KeyChange {
  std::optional<mvccpb::KeyValue> before;
  std::optional<mvccpb::KeyValue> after;

  const std::string& key() const { return before ? before->key() : after->key(); }
};

// Reads a range at one revision, key by key, and holds one page at a time.
class RangeReader {
 public:
  // Revision 0 is the newest.
  RangeReader(const Caller& caller, const KeyRange& range, std::int64_t revision,
              bool keys_only = false);

  // The current key; null at the end and after an error.
  mvccpb::KeyValue* Peek();
  void Next() { ++position_; }

  const absl::Status& status() const { return status_; }
  // These are known after the first Peek.
  std::uint64_t cluster_id() const { return page_.header().cluster_id(); }
  std::int64_t revision() const { return request_.revision(); }
  std::int64_t key_count() const { return key_count_; }

 private:
  const Caller caller_;
  const KeyRange range_;
  etcdserverpb::RangeRequest request_;
  etcdserverpb::RangeResponse page_;
  int position_ = 0;
  bool has_begun_ = false;
  std::int64_t key_count_ = 0;
  absl::Status status_;
};

// Calls `take`, in key order, for each key whose value or lease differs. Ends with its first error.
absl::Status DiffKeys(RangeReader* before, RangeReader* after,
                      absl::FunctionRef<absl::Status(KeyChange)> take);

}  // namespace stele::client
