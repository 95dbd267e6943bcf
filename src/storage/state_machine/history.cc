#include "src/storage/state_machine/history.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "src/base/status_macros.h"
#include "src/storage/mvcc/meta_keys.h"
#include "src/storage/mvcc/record_codec.h"
#include "src/storage/state_machine/stored_state.h"
#include "src/storage/tables/member_table.h"

namespace stele::storage {
namespace {

using stelepb::History;
using stelepb::TermStart;

const TermStart* FindTerm(const History& history, std::uint64_t term) {
  const auto found = std::ranges::find(history.terms(), term, &TermStart::term);
  return found == history.terms().end() ? nullptr : &*found;
}

// Whether `history` proves that its log has an entry of another term than `term` at `index`. Terms
// never decrease along a log, so each known entry bounds the terms before and after it.
bool RulesOut(const History& history, std::uint64_t index, std::uint64_t term) {
  const auto conflicts = [&](std::uint64_t known_index, std::uint64_t known_term) {
    return (known_index <= index && known_term > term) ||
           (known_index >= index && known_term < term);
  };
  return conflicts(history.index(), history.term()) ||
         std::ranges::any_of(history.terms(), [&](const TermStart& start) {
           return conflicts(start.first_index(), start.term()) ||
                  conflicts(start.first_index() - 1, start.previous_term());
         });
}

bool IsSameLeader(const TermStart& one, const TermStart& other) {
  const bool both_known = one.fingerprint() != 0 && other.fingerprint() != 0;
  return one.first_index() == other.first_index() && one.previous_term() == other.previous_term() &&
         (!both_known || one.fingerprint() == other.fingerprint());
}

}  // namespace

bool Advance(const raft::Entry& entry, History* history) {
  const std::uint64_t previous_term = history->term();
  history->set_index(entry.id.index.value);
  history->set_term(entry.id.term.value);
  auto& terms = *history->mutable_terms();
  if (entry.id.term.value != previous_term) {
    if (terms.size() >= kHistoryTermsMax) terms.erase(terms.begin());
    TermStart* const start = terms.Add();
    start->set_term(entry.id.term.value);
    start->set_first_index(entry.id.index.value);
    start->set_previous_term(previous_term);
    return true;
  }
  if (terms.empty()) return false;
  TermStart& last = *terms.rbegin();
  const bool is_second =
      last.term() == entry.id.term.value && last.first_index() + 1 == entry.id.index.value;
  if (!is_second || entry.data.empty()) return false;
  const std::string_view data = entry.data.view();
  last.set_fingerprint(XXH3_64bits(data.data(), data.size()));
  return true;
}

// A term has one leader, whose log never changes. Any entry of a term, up to the last one that the
// history has of it, is therefore the history's own.
bool Includes(const History& history, raft::EntryId entry) {
  if (entry.term.value == history.term()) return entry.index.value <= history.index();
  return std::ranges::any_of(history.terms(), [entry](const TermStart& next) {
    return entry.term.value == next.previous_term() && entry.index.value < next.first_index();
  });
}

bool Diverged(const History& one, const History& other) {
  if (one.id() != 0 && other.id() != 0 && one.id() != other.id()) return true;
  if (RulesOut(one, other.index(), other.term()) || RulesOut(other, one.index(), one.term())) {
    return true;
  }
  return std::ranges::any_of(one.terms(), [&](const TermStart& start) {
    const TermStart* const same_term = FindTerm(other, start.term());
    return same_term != nullptr && !IsSameLeader(start, *same_term);
  });
}

bool Holds(const History& whole, const History& part) {
  if (Diverged(whole, part)) return false;
  // The first entry of a term is empty, so a term that ends with it adds no write.
  std::uint64_t index = part.index();
  std::uint64_t term = part.term();
  const TermStart* start = FindTerm(part, term);
  while (start != nullptr && start->first_index() == index) {
    --index;
    term = start->previous_term();
    start = FindTerm(part, term);
  }
  if (index == 0) return true;
  // Log Matching: entries that one leader sent at one index have the same log before them.
  const TermStart* const same_term = FindTerm(whole, term);
  if (start == nullptr || same_term == nullptr || start->fingerprint() == 0 ||
      start->fingerprint() != same_term->fingerprint()) {
    return false;
  }
  if (whole.term() == term) return whole.index() >= index;
  return std::ranges::any_of(whole.terms(), [&](const TermStart& next) {
    return next.previous_term() == term && next.first_index() > index;
  });
}

absl::StatusOr<History> ReadHistory(const EngineSnapshot& snapshot) {
  STELE_TRY_ASSIGN(const std::optional<std::string> bytes, snapshot.Get(Family::kMeta, kStateKey));
  STELE_TRY_ASSIGN(const StoredState state,
                   bytes.has_value() ? DecodeStoredState(bytes.value_or("")) : StoredState());
  History history;
  STELE_TRY_ASSIGN(const std::optional<std::string> terms, snapshot.Get(Family::kMeta, kTermsKey));
  if (!history.ParseFromString(terms.value_or(""))) return DamagedRecord("terms");
  STELE_TRY_ASSIGN(const std::uint64_t id, ReadHistoryId(snapshot));
  history.set_id(id);
  history.set_index(state.applied.index.value);
  history.set_term(state.applied.term.value);
  history.set_revision(state.current_revision);
  return history;
}

void WriteTerms(const History& history, WriteBatch* batch) {
  History record;
  *record.mutable_terms() = history.terms();
  batch->Put(Family::kMeta, kTermsKey, record.SerializeAsString());
}

}  // namespace stele::storage
