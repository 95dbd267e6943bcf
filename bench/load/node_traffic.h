// The writes of a Kubernetes cluster of a given size: which object is written when, and with what.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "bench/load/key_sequence.h"

namespace stele::load {

enum class ObjectKind : std::uint8_t { kLease, kNode, kPod, kEvent };
inline constexpr std::array kObjectKinds = {ObjectKind::kLease, ObjectKind::kNode, ObjectKind::kPod,
                                            ObjectKind::kEvent};

// Everything is under this prefix, which a real cluster does not use.
inline constexpr std::string_view kNodesPrefix = "/stele-bench/registry/";

struct ObjectWrite {
  ObjectKind kind = ObjectKind::kLease;
  std::uint64_t object = 0;
  bool deletes = false;
};

class NodeTraffic {
 public:
  NodeTraffic(std::uint64_t nodes, std::uint64_t seed);

  static std::string PrefixOf(ObjectKind kind);
  static std::string KeyOf(const ObjectWrite& write);

  // The objects that exist before the run.
  std::uint64_t ResidentCount(ObjectKind kind) const;
  double WritesPerSecond(ObjectKind kind) const;
  // The write with this number among those of its kind.
  ObjectWrite Write(ObjectKind kind, std::uint64_t number) const;

  // Compresses as Kubernetes' objects do. It begins with `due_ns`.
  void MakeValue(ObjectKind kind, std::int64_t due_ns, std::string* value);
  // 0 if the value is too short.
  static std::int64_t DueOf(std::string_view value);

 private:
  const std::uint64_t nodes_;
  FastRandom random_;
  std::string text_;
};

}  // namespace stele::load
