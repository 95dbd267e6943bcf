// The decisions of an import of etcd's data: whose state the cluster starts with, and whether a
// member may take part (docs/internals/etcd_import.md). Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "proto/etcd_import.pb.h"
#include "proto/peer.pb.h"

namespace stele::server {

struct SourceChoice {
  enum class Verdict {
    kWait,      // for `missing`, or for any voter if that is empty
    kChosen,    // the log of `source` has every committed entry
    kNoQuorum,  // too many voters are left out to be sure of that
  };
  Verdict verdict = Verdict::kWait;
  std::uint64_t source = 0;
  std::uint64_t term = 0;  // the greatest of all logs
  std::vector<stelepb::MemberRecord> missing;
};

// `logs` are those of the members that have responded, including this one. `without` has names or
// hexadecimal IDs of members that are neither awaited nor chosen.
SourceChoice ChooseSource(const std::vector<stelepb::EtcdLog>& logs,
                          const std::vector<std::string>& without);

enum class ImportFit {
  kFits,
  kRemoved,  // it is no member of the imported cluster
  kAhead,    // its etcd has entries that the import lacks and that may have been acknowledged
};

// For the member with the log `own`, which is known to be committed up to `commit_index`.
ImportFit JudgeImport(const stelepb::EtcdLog& own, std::uint64_t commit_index,
                      const stelepb::ImportedState& state);

// The origin and the members of a running cluster; none if it did not begin with an import.
std::optional<stelepb::ImportedState> ImportOfCluster(const stelepb::MemberList& cluster);

// "8e9e05c52164694d 'm1'"
std::string DescribeMember(const stelepb::MemberRecord& member);

}  // namespace stele::server
