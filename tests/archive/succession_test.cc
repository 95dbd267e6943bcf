#include "src/features/backup/archive/succession.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace stele::archive {
namespace {

using stelepb::BackupProgress;

constexpr std::uint64_t kOwnHistory = 1;
constexpr std::uint64_t kOwnCluster = 2;
constexpr std::uint64_t kOther = 3;

struct Application {
  const char* what;
  bool is_allowed;
  std::string at_url = {};  // the archives there, each a letter and the first of its family
  char own = 'a';           // the archive in the record, if any
  bool keeps_url = true;
  std::uint64_t record_history = kOwnHistory;
  BackupProgress::Stop stop = BackupProgress::NONE;
  std::uint64_t declared_cluster = 0;  // with --take-over
};

bool MayBeginArchive(const Application& row) {
  BackupProgress progress;
  if (row.own != 0) {
    progress.set_archive_id(std::string(16, row.own));
    progress.set_history_id(row.record_history);
    progress.set_url(row.keeps_url ? "s3://here" : "s3://former");
  }
  progress.set_stop(row.stop);
  stelepb::BackupConfig config;
  config.set_url("s3://here");
  config.set_takes_over_cluster_id(row.declared_cluster);
  if (row.declared_cluster != 0) config.set_takes_over_from(progress.archive_id());
  Lineage lineage;
  for (const char letter : row.at_url) {
    Origin origin;
    origin.set_id(std::string(16, letter));
    origin.set_family(origin.id());
    lineage.Add(NameOf(origin));
    lineage.folders.insert(origin.id());
  }
  const Applicant applicant = {config, progress, kOwnHistory, kOwnCluster};
  return applicant.CheckRecord().ok() && applicant.CheckUrl(lineage).ok();
}

TEST(ApplicantTest, OnlyTheOwnerOrADeclaredClusterBeginsAnArchiveAtAUsedUrl) {
  constexpr auto kNone = BackupProgress::NONE;
  const std::vector<Application> rows = {
      {"a first backup", true, "", 0},
      {"an unrelated cluster", false, "b", 0},
      {"one that takes over", true, "b", 0, true, 0, kNone, kOwnCluster},
      {"the copy of one that takes over", false, "b", 0, true, 0, kNone, kOther},
      {"a new key", true, "a"},
      {"a new key at a shared URL", false, "ab"},
      {"a new URL", true, "", 'a', false},
      {"a URL that is in use", false, "b", 'a', false},
      {"a restored cluster", false, "a", 'a', true, kOther},
      {"a restored cluster at an emptied URL", false, "", 'a', true, kOther},
      {"a restored cluster with its own URL", true, "", 'a', false, kOther},
      {"a restored cluster with another path to the URL", false, "a", 'a', false, kOther},
      {"a restored cluster that takes over", true, "a", 'a', true, kOther, kNone, kOwnCluster},
      {"a snapshot from during a take-over", false, "a", 'a', true, kOther, kNone, kOther},
      {"a moved directory", false, "a", 'a', true, kOwnHistory, BackupProgress::MOVED},
      {"a copy with another path", false, "a", 'a', false, kOwnHistory, BackupProgress::SPLIT},
      {"a copy with its own URL", true, "", 'a', false, kOwnHistory, BackupProgress::SPLIT},
      {"a stopped one that takes over", true, "a", 'a', true, kOwnHistory, BackupProgress::SPLIT,
       kOwnCluster},
  };
  for (const Application& row : rows) EXPECT_EQ(MayBeginArchive(row), row.is_allowed) << row.what;
}

}  // namespace
}  // namespace stele::archive
