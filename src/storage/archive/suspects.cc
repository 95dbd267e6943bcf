#include "src/storage/archive/suspects.h"

#include <algorithm>
#include <utility>

#include "src/raft/check.h"

namespace stele::archive {
namespace {

absl::StatusOr<ProofResult> Examine(const Archive& archive, const Suspect& suspect,
                                    const stelepb::ArchiveProof& last) {
  ProofResult result{archive.id(), last};
  result.proof.clear_config_version();
  if (suspect.archive_id != archive.id()) {
    // The proof has the keys of the ancestors, and keeps only those names that it cannot read.
    if (!std::ranges::contains(last.damaged_earlier(), suspect.Path()) &&
        last.damaged_earlier_size() < kDamagedObjectsMax) {
      result.proof.add_damaged_earlier(suspect.Path());
    }
    return result;
  }
  absl::Status read = TestObject(archive, suspect.name, {}).status();
  if (read.ok()) return result;
  if (!absl::IsDataLoss(read)) return read;
  result.proof.set_error(std::string(read.message()));
  result.damaged.push_back(suspect.name);
  return result;
}

}  // namespace

void Suspects::Collect(const Lineage& lineage, const stelepb::BackupProgress& progress,
                       const Catalog& catalog) {
  std::erase_if(notes_, [&](const auto& each) { return !lineage.names.contains(each.first); });
  const std::vector<Origin> line = lineage.Ancestry(progress.archive_id());
  for (const std::string& name : lineage.names) {
    const std::optional<Suspect> suspect = SuspectOf(name);
    if (!suspect || !std::ranges::contains(line, suspect->archive_id, &Origin::id)) continue;
    const bool is_known =
        suspect->archive_id == progress.archive_id()
            ? !catalog.Has(suspect->name)
            : std::ranges::contains(progress.proof().damaged_earlier(), suspect->Path());
    notes_.emplace(name, Note{*suspect, is_known ? State::kSettled : State::kNew});
  }
}

bool Suspects::HasWork() const {
  return std::ranges::any_of(notes_, [](const auto& each) { return each.second.HasWork(); });
}

absl::StatusOr<std::optional<ProofResult>> Suspects::Step(const Archive& archive,
                                                          const stelepb::ArchiveProof& last,
                                                          std::int64_t elapsed_ms) {
  const auto next =
      std::ranges::find_if(notes_, [](const auto& each) { return each.second.HasWork(); });
  STELE_CHECK(next != notes_.end());
  Note& note = next->second;
  if (note.state == State::kSettled) {
    note.state = State::kIrremovable;
    if (archive.location().storage->Remove(next->first).ok()) notes_.erase(next);
    return std::nullopt;
  }
  absl::StatusOr<ProofResult> result = Examine(archive, note.suspect, last);
  if (!result.ok()) {
    notes_.erase(next);
    return result.status();
  }
  note.state = State::kAwaitsProof;
  note.examined_ms = elapsed_ms;
  return std::optional(*std::move(result));
}

void Suspects::NoteProof(std::int64_t began_ms) {
  for (auto& [name, note] : notes_) {
    if (note.state != State::kAwaitsProof) continue;
    note.state = note.examined_ms < began_ms ? State::kSettled : State::kNew;
  }
}

}  // namespace stele::archive
