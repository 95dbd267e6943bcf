#include "src/storage/archive/damage_note.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/storage/archive/archive.h"

namespace stele::archive {
namespace {

constexpr char kSuspectInfix[] = "-suspect-";

}  // namespace

// The owner lists this folder anyway, so it finds notes without another request.
std::string NoteName(const Suspect& suspect) {
  return absl::StrCat(kLineageFolder, suspect.archive_id, kSuspectInfix,
                      absl::StrReplaceAll(suspect.name, {{"/", "_"}}));
}

std::optional<Suspect> SuspectOf(const std::string& note) {
  const std::pair<std::string, std::string> parts =
      absl::StrSplit(absl::StripPrefix(note, kLineageFolder), kSuspectInfix);
  Suspect suspect = {parts.first, absl::StrReplaceAll(parts.second, {{"_", "/"}})};
  Catalog catalog;
  catalog.Add(suspect.name);
  if (!IsArchiveId(suspect.archive_id) || !catalog.Has(suspect.name) || NoteName(suspect) != note) {
    return std::nullopt;
  }
  return suspect;
}

absl::Status LeaveNote(ObjectStorage* storage, const Suspect& suspect) {
  STELE_TRY_ASSIGN(const std::vector<std::string> names, storage->List(kLineageFolder));
  // A folder that another user made could lock the members out.
  if (names.empty()) return absl::FailedPreconditionError("the URL has no lineage");
  const std::string note = NoteName(suspect);
  return std::ranges::binary_search(names, note) ? absl::OkStatus() : storage->Put(note, "\n");
}

}  // namespace stele::archive
