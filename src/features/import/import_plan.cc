#include "src/features/import/import_plan.h"

#include <algorithm>
#include <tuple>

#include "fmt/format.h"
#include "src/storage/member/import_record.h"

namespace stele::server {
namespace {

using MemberRecords = google::protobuf::RepeatedPtrField<stelepb::MemberRecord>;

const stelepb::MemberRecord* FindRecord(const MemberRecords& members, std::uint64_t id) {
  const auto found = std::ranges::find(members, id, &stelepb::MemberRecord::id);
  return found == members.end() ? nullptr : &*found;
}

// Raft's order of logs.
template <class Log>
std::tuple<std::uint64_t, std::uint64_t> EndOf(const Log& log) {
  return {log.last_term(), log.last_index()};
}

bool IsVoterByOwnLog(const stelepb::EtcdLog& log) {
  const stelepb::MemberRecord* const own = FindRecord(log.members(), log.member_id());
  return own != nullptr && !own->is_learner();
}

bool IsLeftOut(const stelepb::MemberRecord& member, const std::vector<std::string>& without) {
  return std::ranges::any_of(without, [&member](const std::string& word) {
    return (!word.empty() && word == member.name()) || word == fmt::format("{:x}", member.id());
  });
}

}  // namespace

SourceChoice ChooseSource(const std::vector<stelepb::EtcdLog>& logs,
                          const std::vector<std::string>& without) {
  SourceChoice choice;
  const stelepb::EtcdLog* best = nullptr;
  const auto rank = [](const stelepb::EtcdLog& log) {
    return std::tuple(EndOf(log), ~log.member_id());  // the lower ID decides among equals
  };
  for (const stelepb::EtcdLog& log : logs) {
    choice.term = std::max(choice.term, log.term());
    if (!IsVoterByOwnLog(log) || IsLeftOut(*FindRecord(log.members(), log.member_id()), without)) {
      continue;
    }
    if (best == nullptr || rank(log) > rank(*best)) best = &log;
  }
  if (best == nullptr) return choice;
  choice.source = best->member_id();
  // The source must be able to win an election among its voters.
  std::size_t voters = 0;
  std::size_t votes = 0;
  for (const stelepb::MemberRecord& member : best->members()) {
    if (member.is_learner()) continue;
    ++voters;
    const auto log = std::ranges::find(logs, member.id(), &stelepb::EtcdLog::member_id);
    if (log != logs.end()) {
      if (EndOf(*log) <= EndOf(*best)) ++votes;
    } else if (!IsLeftOut(member, without)) {
      choice.missing.push_back(member);
    }
  }
  if (2 * (votes + choice.missing.size()) <= voters) {
    choice.verdict = SourceChoice::Verdict::kNoQuorum;
  } else if (choice.missing.empty()) {
    choice.verdict = SourceChoice::Verdict::kChosen;
  }
  return choice;
}

ImportFit JudgeImport(const stelepb::EtcdLog& own, std::uint64_t commit_index,
                      const stelepb::ImportedState& state) {
  // What only a learner has was never committed.
  if (commit_index > state.origin().last_index() ||
      (IsVoterByOwnLog(own) && EndOf(own) > EndOf(state.origin()))) {
    return ImportFit::kAhead;
  }
  return FindRecord(state.members(), own.member_id()) == nullptr ? ImportFit::kRemoved
                                                                 : ImportFit::kFits;
}

std::optional<stelepb::ImportedState> ImportOfCluster(const stelepb::MemberList& cluster) {
  const std::optional<stelepb::ImportOrigin> origin = ImportOfSalt(cluster.id_salt());
  if (!origin) return std::nullopt;
  stelepb::ImportedState state;
  *state.mutable_origin() = *origin;
  *state.mutable_members() = cluster.members();
  // An empty store records no starts. Admission finds out if this member has had one.
  for (stelepb::MemberRecord& member : *state.mutable_members()) member.clear_boot_epoch();
  return state;
}

std::string DescribeMember(const stelepb::MemberRecord& member) {
  return member.name().empty() ? fmt::format("{:x}", member.id())
                               : fmt::format("{:x} '{}'", member.id(), member.name());
}

}  // namespace stele::server
