#include "bench/load/node_traffic.h"

#include <cstring>

#include "fmt/format.h"

namespace stele::load {
namespace {

struct KindShape {
  const char* folder;
  std::size_t value_bytes;
  double writes_per_node;  // in a second
  std::uint64_t resident_per_node;
};

constexpr double kNewPodsPerNode = 0.02;
constexpr std::uint64_t kPodWrites = 8;  // a create, six updates and a delete
constexpr std::array<KindShape, 4> kShapes = {{{"leases", 870, 1.0 / 10, 1},
                                               {"minions", 15'000, 1.0 / 300, 1},
                                               {"pods", 10'000, kNewPodsPerNode* kPodWrites, 3},
                                               {"events", 700, kNewPodsPerNode * 3, 0}}};

// Each period of a value has these random bytes, and then text that repeats. LZ4 then shrinks it
// by a factor of 1.8, as it does a Pod or a Node that kube-apiserver has stored.
constexpr std::size_t kPeriodBytes = 256;
constexpr std::size_t kRandomBytes = 136;

const KindShape& ShapeOf(ObjectKind kind) { return kShapes.at(static_cast<std::size_t>(kind)); }

}  // namespace

NodeTraffic::NodeTraffic(std::uint64_t nodes, std::uint64_t seed) : nodes_(nodes), random_(seed) {
  std::string period;
  while (period.size() < kPeriodBytes) period += static_cast<char>('a' + random_.Below(26));
  while (text_.size() < ShapeOf(ObjectKind::kNode).value_bytes) text_ += period;
}

std::string NodeTraffic::PrefixOf(ObjectKind kind) {
  return fmt::format("{}{}/", kNodesPrefix, ShapeOf(kind).folder);
}

std::string NodeTraffic::KeyOf(const ObjectWrite& write) {
  const std::uint64_t mixed = (write.object + 1) * 0x9e3779b97f4a7c15U;
  return fmt::format("{}{}/namespace-{:02x}/object-{:016x}", kNodesPrefix,
                     ShapeOf(write.kind).folder, mixed >> 58U, mixed);
}

std::uint64_t NodeTraffic::ResidentCount(ObjectKind kind) const {
  return nodes_ * ShapeOf(kind).resident_per_node;
}

double NodeTraffic::WritesPerSecond(ObjectKind kind) const {
  return static_cast<double>(nodes_) * ShapeOf(kind).writes_per_node;
}

ObjectWrite NodeTraffic::Write(ObjectKind kind, std::uint64_t number) const {
  if (kind == ObjectKind::kEvent) return {kind, number};
  if (kind != ObjectKind::kPod) return {kind, number % nodes_};
  const std::uint64_t pod = number / kPodWrites;
  const std::uint64_t step = number % kPodWrites;
  if (step == kPodWrites - 1) return {kind, pod, /*deletes=*/true};  // the oldest
  // The updates of a pod follow each other after half a second.
  const auto lag = static_cast<std::uint64_t>(static_cast<double>(nodes_) * kNewPodsPerNode / 2);
  return {kind, ResidentCount(kind) + pod - step * lag};
}

void NodeTraffic::MakeValue(ObjectKind kind, std::int64_t due_ns, std::string* value) {
  value->assign(text_, 0, ShapeOf(kind).value_bytes);
  for (std::size_t at = 0; at + kRandomBytes <= value->size(); at += kPeriodBytes) {
    for (std::size_t word = 0; word < kRandomBytes; word += sizeof(std::uint64_t)) {
      const std::uint64_t bits = random_.Next();
      std::memcpy(value->data() + at + word, &bits, sizeof(bits));
    }
  }
  std::memcpy(value->data(), &due_ns, sizeof(due_ns));
}

std::int64_t NodeTraffic::DueOf(std::string_view value) {
  std::int64_t due_ns = 0;
  if (value.size() >= sizeof(due_ns)) std::memcpy(&due_ns, value.data(), sizeof(due_ns));
  return due_ns;
}

}  // namespace stele::load
