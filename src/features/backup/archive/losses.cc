#include "src/features/backup/archive/losses.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"

namespace stele::archive {

Loss MakeLoss(const std::string& archive_id, std::int64_t first, std::int64_t last) {
  Loss loss;
  loss.set_archive_id(archive_id);
  loss.set_first_revision(first);
  loss.set_last_revision(last);
  return loss;
}

std::vector<Loss> Without(std::vector<Loss> losses, const std::vector<Loss>& others) {
  for (const Loss& other : others) {
    for (const Loss& loss : std::exchange(losses, {})) {
      const std::string& id = loss.archive_id();
      const std::int64_t first = loss.first_revision();
      const std::int64_t last = loss.last_revision();
      if (id != other.archive_id() ||
          std::max(first, other.first_revision()) > std::min(last, other.last_revision())) {
        losses.push_back(loss);
        continue;
      }
      if (first < other.first_revision()) {
        losses.push_back(MakeLoss(id, first, other.first_revision() - 1));
      }
      if (last > other.last_revision()) {
        losses.push_back(MakeLoss(id, other.last_revision() + 1, last));
      }
    }
  }
  return losses;
}

std::string AcceptanceName(const Loss& loss) {
  return absl::StrCat(kLineageFolder, loss.archive_id(), "-accepted-", loss.first_revision(), "-",
                      loss.last_revision());
}

std::vector<Loss> AcceptedLosses(const Lineage& lineage) {
  std::vector<Loss> accepted;
  for (const std::string& name : lineage.names) {
    const std::vector<std::string> words =
        absl::StrSplit(absl::StripPrefix(name, kLineageFolder), '-');
    std::int64_t first = 0;
    std::int64_t last = 0;
    if (words.size() == 4 && words[1] == "accepted" && absl::SimpleAtoi(words[2], &first) &&
        absl::SimpleAtoi(words[3], &last)) {
      accepted.push_back(MakeLoss(words[0], first, last));
    }
  }
  return accepted;
}

std::string Describe(const std::vector<Loss>& losses) {
  std::string text;
  for (const Loss& loss : losses) {
    absl::StrAppend(&text, text.empty() ? "revisions " : ", ", loss.first_revision(), " to ",
                    loss.last_revision(), " of archive ", loss.archive_id());
  }
  return text;
}

std::string LossProblem(const stelepb::BackupConfig& config, const stelepb::ArchiveProof& proof) {
  const std::vector<Loss> losses =
      Without({proof.losses().begin(), proof.losses().end()},
              {config.accepted_losses().begin(), config.accepted_losses().end()});
  if (losses.empty()) return "";
  return absl::StrCat(
      "the newest state can be restored, but not ", Describe(losses),
      "; check the storage, unless the leader's log says that the WAL no longer had "
      "those entries. Then run `stele backup enable URL --accept-loss`");
}

}  // namespace stele::archive
