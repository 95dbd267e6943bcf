#include "src/features/backup/archive/lineage.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"

namespace stele::archive {
namespace {

void JudgeFamily(const Lineage& lineage, const std::vector<Origin>& family,
                 std::map<std::string, Standing>* standings) {
  std::set<std::string> heads;  // those that may be production's so far
  std::set<std::string> copies;
  for (const Origin& origin : family) {
    const auto has = [&](Objection objection) {
      return std::ranges::any_of(heads, [&](const std::string& head) {
        return lineage.names.contains(NameOf(objection, origin.id(), head));
      });
    };
    const Origin::Cause cause = origin.cause();
    (*standings)[origin.id()] = Standing::kSuperseded;
    if (cause == Origin::TAKEN_OVER) {
      heads.clear();
    } else if (cause == Origin::COPIED || has(Objection::kOutlived) ||
               (cause != Origin::RESTORED && copies.contains(origin.parent()))) {
      copies.insert(origin.id());
      continue;
    } else if (cause != Origin::DIVERGED && !has(Objection::kDisputed)) {
      if (cause == Origin::RESTORED || origin.parent().empty()) heads.clear();
      heads.erase(origin.parent());
    }
    heads.insert(origin.id());
  }
  for (const std::string& id : copies) (*standings)[id] = Standing::kCopy;
  const auto has_left = [&](const auto& id) { return lineage.names.contains(DepartureName(id)); };
  if (std::ranges::all_of(heads, has_left)) return;
  for (const std::string& id : heads) {
    const bool is_clear = heads.size() == 1 && !lineage.SplitIndex(id);
    (*standings)[id] = is_clear ? Standing::kProduction : Standing::kDisputed;
  }
}

}  // namespace

std::string NameOf(const Origin& origin) {
  return absl::StrFormat("%s%s-%s-%s-%s-%016x-%d-%d-%d-%d-%d-%d", kLineageFolder, origin.id(),
                         origin.family(), origin.parent(),
                         absl::AsciiStrToLower(Origin::Cause_Name(origin.cause())), origin.owner(),
                         origin.generation(), origin.fork_index(), origin.fork_revision(),
                         origin.time_ms(), origin.revision(), origin.is_encrypted());
}

std::string NameOf(Objection objection, const std::string& against, const std::string& by) {
  return absl::StrCat(kLineageFolder, against,
                      objection == Objection::kOutlived ? "-outlived-" : "-disputed-", by);
}

std::string SplitName(const std::string& id, std::uint64_t index) {
  return absl::StrFormat("%s%s-split-%020d", kLineageFolder, id, index);
}

const char* Describe(Standing standing) {
  constexpr std::array kWords = {"production", "superseded", "copy", "disputed"};
  return kWords.at(static_cast<std::size_t>(standing));
}

std::string Describe(const Origin& origin) {
  std::string cause = absl::AsciiStrToLower(Origin::Cause_Name(origin.cause()));
  std::ranges::replace(cause, '_', ' ');
  if (origin.parent().empty()) return cause;
  return absl::StrCat(cause, " from ", origin.parent(), " at revision ", origin.fork_revision());
}

absl::StatusOr<Lineage> Lineage::Read(const Location& location) {
  // An origin is written before its folder, so it is listed after it.
  STELE_TRY_ASSIGN(const std::vector<std::string> ids, ListArchives(location));
  STELE_TRY_ASSIGN(const std::vector<std::string> listed, location.storage->List(kLineageFolder));
  Lineage lineage;
  for (const std::string& name : listed) lineage.Add(name);
  for (const std::string& id : ids) {
    lineage.folders.insert(id);
    if (lineage.origins.contains(id)) continue;
    lineage.origins[id].set_id(id);
    lineage.origins[id].set_family(id);
  }
  return lineage;
}

void Lineage::Add(const std::string& name) {
  constexpr std::size_t kWords = 5;
  names.insert(name);
  const std::vector<std::string> words =
      absl::StrSplit(absl::StripPrefix(name, kLineageFolder), '-');
  std::array<std::int64_t, 6> numbers{};
  Origin::Cause cause = Origin::FIRST;
  std::uint64_t owner = 0;
  if (words.size() != kWords + numbers.size() || !IsArchiveId(words[0]) || !IsArchiveId(words[1]) ||
      !(words[2].empty() || IsArchiveId(words[2])) ||
      !Origin::Cause_Parse(absl::AsciiStrToUpper(words[3]), &cause) ||
      !absl::SimpleHexAtoi(words[4], &owner)) {
    return;
  }
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    if (!absl::SimpleAtoi(words[kWords + i], &numbers[i]) || numbers[i] > INT64_MAX / 2) return;
  }
  const auto [generation, fork_index, fork_revision, time_ms, revision, is_encrypted] = numbers;
  Origin& origin = origins[words[0]];
  origin.set_id(words[0]);
  origin.set_family(words[1]);
  origin.set_parent(words[2]);
  origin.set_cause(cause);
  origin.set_owner(owner);
  origin.set_generation(generation);
  origin.set_fork_index(static_cast<std::uint64_t>(fork_index));
  origin.set_fork_revision(fork_revision);
  origin.set_time_ms(time_ms);
  origin.set_revision(revision);
  origin.set_is_encrypted(is_encrypted != 0);
}

std::vector<Origin> Lineage::Family(const std::string& family) const {
  std::vector<Origin> found;
  for (const auto& [id, origin] : origins) {
    if (origin.family() == family) found.push_back(origin);
  }
  std::ranges::stable_sort(found, {}, &Origin::generation);
  return found;
}

std::map<std::string, Standing> Lineage::Standings() const {
  std::map<std::string, Standing> standings;
  for (const auto& [id, origin] : origins) {
    if (!standings.contains(id)) JudgeFamily(*this, Family(origin.family()), &standings);
  }
  return standings;
}

std::optional<std::uint64_t> Lineage::SplitIndex(const std::string& id) const {
  const auto first = names.lower_bound(SplitName(id, 0));
  std::uint64_t index = 0;
  if (first == names.end() || !absl::SimpleAtoi(first->substr(first->rfind('-') + 1), &index) ||
      *first != SplitName(id, index)) {
    return std::nullopt;
  }
  return index;
}

std::vector<Origin> Lineage::Ancestry(const std::string& id) const {
  std::vector<Origin> line;
  for (auto found = origins.find(id); found != origins.end();
       found = origins.find(found->second.parent())) {
    if (!line.empty() && found->second.generation() >= line.back().generation()) break;
    line.push_back(found->second);
  }
  return line;
}

}  // namespace stele::archive
