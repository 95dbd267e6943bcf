// The objects of the Kubernetes-shaped workload: their keys and values, and what a correct server
// must return for them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "bench/load/key_sequence.h"
#include "proto/rpc.pb.h"

namespace stele::load {

// Objects are numbered in the order of their keys.
class KubeObjects {
 public:
  static constexpr std::string_view kPrefix = "/registry/pods/";
  // All keys start with this, which tells them from the pods of a real cluster.
  static constexpr std::string_view kOwnPrefix = "/registry/pods/stele-bench-";

  KubeObjects(std::size_t count, std::size_t value_size, std::uint64_t seed);

  // A request for all keys that start with `prefix`.
  static etcdserverpb::RangeRequest RangeOf(std::string_view prefix = kPrefix);

  std::size_t size() const { return objects_.size(); }
  const std::string& key(std::size_t object) const { return objects_[object].key; }
  // Of the last write; 0 if it is unknown.
  std::int64_t revision(std::size_t object) const { return objects_[object].revision; }
  void set_revision(std::size_t object, std::int64_t revision) {
    objects_[object].revision = revision;
  }

  // Every object once.
  std::vector<std::size_t> RandomOrder();
  // One object of each page.
  std::vector<std::size_t> OnePerPage(std::size_t page_size);
  std::size_t RandomObject() { return random_.Below(size()); }

  // A transaction that gives the objects new values. Later checks expect those values.
  etcdserverpb::TxnRequest Rewrite(std::span<const std::size_t> objects);

  // Checks the key and the value's size, and the value and the revision if they are known.
  absl::Status Check(std::size_t object, const mvccpb::KeyValue& found) const;

 private:
  struct Object {
    std::string key;
    std::int64_t revision = 0;
    std::optional<std::size_t> value_hash = std::nullopt;
  };

  std::string NewValue();

  const std::size_t value_size_;
  FastRandom random_;
  std::vector<Object> objects_;
  std::string value_template_;
};

}  // namespace stele::load
