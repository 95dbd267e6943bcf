// Something that an operator should know, and the kinds that there are. Scripts and alerts match on
// the kind, so a name never changes. Each has a row in docs/status.md.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace stele::status {

// The texts are safe to print.
struct Finding {
  std::string kind;
  std::string subject;  // usually a member; empty for the whole cluster
  std::string text;
  std::string fix;
  bool is_problem = true;  // false: worth knowing, but the cluster can still be healthy
};

struct KindRow {
  enum Severity : std::uint8_t { kProblem, kNote };
  // Only what a member can find by itself is in its metrics.
  enum Finder : std::uint8_t { kMember, kClient };

  std::string_view name;
  Severity severity;
  Finder finder;
};

inline constexpr auto kKinds = std::to_array<KindRow>({
    {"no-answer", KindRow::kProblem, KindRow::kClient},
    {"access-refused", KindRow::kProblem, KindRow::kClient},
    {"no-quorum", KindRow::kProblem, KindRow::kClient},
    {"member-down", KindRow::kProblem, KindRow::kClient},
    {"member-unreachable", KindRow::kProblem, KindRow::kClient},
    {"member-unstarted", KindRow::kProblem, KindRow::kClient},
    {"duplicate-store", KindRow::kProblem, KindRow::kClient},
    {"cut-off", KindRow::kProblem, KindRow::kMember},
    {"out-of-service", KindRow::kProblem, KindRow::kMember},
    {"behind", KindRow::kProblem, KindRow::kMember},
    {"apply-stalled", KindRow::kProblem, KindRow::kMember},
    {"disk-hung", KindRow::kProblem, KindRow::kMember},
    {"disk-full", KindRow::kProblem, KindRow::kMember},
    {"store-quota", KindRow::kProblem, KindRow::kMember},
    {"nospace-alarm", KindRow::kProblem, KindRow::kMember},
    {"corrupt-alarm", KindRow::kProblem, KindRow::kMember},
    {"quarantine", KindRow::kProblem, KindRow::kMember},
    {"history-conflict", KindRow::kProblem, KindRow::kMember},
    {"unchecked", KindRow::kProblem, KindRow::kMember},
    {"certificate-expiry", KindRow::kProblem, KindRow::kMember},
    {"unprotected", KindRow::kProblem, KindRow::kMember},
    {"voter-silent", KindRow::kProblem, KindRow::kMember},
    {"no-spare", KindRow::kProblem, KindRow::kMember},
    {"backup-lag", KindRow::kProblem, KindRow::kMember},
    {"backup-at-risk", KindRow::kProblem, KindRow::kMember},
    {"drift", KindRow::kProblem, KindRow::kMember},
    {"follow", KindRow::kProblem, KindRow::kMember},
    {"follow-copy", KindRow::kProblem, KindRow::kMember},
    {"slow-disk", KindRow::kNote, KindRow::kMember},
    {"slow-cpu", KindRow::kNote, KindRow::kMember},
    {"slow-network", KindRow::kNote, KindRow::kClient},
    {"link-cut", KindRow::kNote, KindRow::kClient},
    {"slow-watchers", KindRow::kNote, KindRow::kMember},
    {"set-aside", KindRow::kNote, KindRow::kMember},
    {"task-failing", KindRow::kNote, KindRow::kMember},
    {"quota-refusing", KindRow::kNote, KindRow::kMember},
    {"certificate-ageing", KindRow::kNote, KindRow::kMember},
    {"client-certificates", KindRow::kNote, KindRow::kMember},
    {"ca-rotation", KindRow::kNote, KindRow::kMember},
    {"replacement-hold", KindRow::kNote, KindRow::kMember},
    {"rollout", KindRow::kNote, KindRow::kClient},
    {"mixed-versions", KindRow::kNote, KindRow::kClient},
    {"not-finalized", KindRow::kNote, KindRow::kMember},
});

// A name that is not in kKinds does not compile.
struct Kind {
  // NOLINTNEXTLINE(google-explicit-constructor)
  consteval Kind(const char* name)
      : row(*std::ranges::find(kKinds, std::string_view(name), &KindRow::name)) {}

  KindRow row;
};

inline Finding Found(Kind kind, std::string subject, std::string text, std::string fix) {
  return {std::string(kind.row.name), std::move(subject), std::move(text), std::move(fix),
          kind.row.severity == KindRow::kProblem};
}

}  // namespace stele::status
