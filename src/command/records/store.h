// What the agent needs from the store. The daemon implements it with the client library, and the
// simulator in memory.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace stele {

struct Entry {
  std::string key;
  std::optional<std::string> value;  // none: the key was deleted
  int64_t mod_revision = 0;
  int64_t version = 0;
  int64_t lease = 0;
};

struct Changes {
  bool is_snapshot = false;  // `entries` are all the keys there are
  int64_t revision = 0;
  std::vector<Entry> entries = {};
};

// A condition on a key. All three fields of a missing key are 0.
struct Guard {
  enum class Field { kModRevision, kVersion, kLease };

  std::string key;
  Field field = Field::kModRevision;
  int64_t equals = 0;
};

struct Write {
  std::string key;
  std::optional<std::string> value;  // none: delete
  int64_t lease = 0;
};

struct Transaction {
  std::vector<Guard> guards = {};
  std::vector<Write> writes = {};

  // Whether both together stay within etcd's default limits on operations and request size.
  bool HasRoomFor(const Transaction& more) const;
  void Append(Transaction more);
};

struct Outcome {
  bool succeeded = false;  // the guards held
  int64_t revision = 0;
};

// No callback comes after it is destroyed.
class Subscription {
 public:
  virtual ~Subscription() = default;
};

// No method waits. Callbacks run later, one at a time, on the thread that calls the methods.
class Store {
 public:
  virtual ~Store() = default;

  virtual void Grant(int64_t ttl_seconds, std::function<void(absl::StatusOr<int64_t>)> done) = 0;
  // NotFound: the lease is gone.
  virtual void Renew(int64_t lease, std::function<void(absl::Status)> done) = 0;
  // After an error the transaction may still take effect, at any later time.
  virtual void Commit(Transaction transaction,
                      std::function<void(absl::StatusOr<Outcome>)> done) = 0;
  // Delivers a snapshot of the keys with `prefix`, then their changes in order. Another snapshot
  // may come at any time. Retries for as long as the store is away.
  virtual std::unique_ptr<Subscription> Follow(std::string prefix,
                                               std::function<void(Changes)> on_changes) = 0;
};

}  // namespace stele
