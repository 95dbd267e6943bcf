#include "src/stele/delivery/suspects.h"

#include <algorithm>
#include <map>

namespace stele::delivery {

bool Suspects::IsNew(const stele::ServiceRecord& record) const {
  // After a start, only a name can be wrong in a way that the record does not show.
  if (!has_delivered_) return !stele::IsIpAddress(record.host);
  const auto [first, end] = std::equal_range(
      delivered_.begin(), delivered_.end(), record,
      [](const stele::ServiceRecord& a, const stele::ServiceRecord& b) { return a.path < b.path; });
  return std::find(first, end, record) == end;
}

bool Suspects::EmptiesAService(const Instances& instances, const Snapshot& snapshot) const {
  std::map<std::string, bool> keeps_one;
  for (const stele::ServiceRecord& record : snapshot.services) {
    keeps_one[record.service()] |= !instances.contains(stele::NameOfPath(record.path));
  }
  return std::ranges::any_of(delivered_, [&keeps_one](const stele::ServiceRecord& record) {
    const auto found = keeps_one.find(record.service());
    return found != keeps_one.end() && !found->second;
  });
}

std::vector<Suspects::Instances> Suspects::Tries(const Snapshot& snapshot, bool has_edits) const {
  constexpr std::size_t kSinglesMax = 20;
  Instances known;
  Instances with_new_names;
  text::Strings singles;
  text::Strings old_names;  // a name can stop resolving
  for (const stele::ServiceRecord& record : snapshot.services) {
    const std::string name = stele::NameOfPath(record.path);
    const bool has_name = !stele::IsIpAddress(record.host);
    if (left_out_.contains(name)) {
      known.insert(name);
    } else if (IsNew(record)) {
      singles.push_back(name);
      if (has_name) with_new_names.insert(name);
    } else if (has_name) {
      old_names.push_back(name);
    }
  }
  singles.insert(singles.end(), old_names.begin(), old_names.end());
  singles.resize(std::min(singles.size(), kSinglesMax));
  std::vector<Instances> tries;
  // One of them may pass by now.
  for (const std::string& name : known) {
    if (known.size() > 1 && tries.size() < kSinglesMax) tries.emplace_back(known).erase(name);
  }
  if (!known.empty()) tries.push_back(known);
  for (const std::string& name : singles) tries.emplace_back(known).insert(name);
  if (with_new_names.size() > 1) tries.emplace_back(known).merge(with_new_names);
  // A bad key or edit in the section of a service would also pass once that section is empty.
  if (has_edits || snapshot.keys != delivered_keys_) {
    std::erase_if(tries, [&](const Instances& each) { return EmptiesAService(each, snapshot); });
  }
  return tries;
}

Snapshot Suspects::Without(const Instances& instances, Snapshot snapshot) {
  std::erase_if(snapshot.services, [&instances](const stele::ServiceRecord& record) {
    return instances.contains(stele::NameOfPath(record.path));
  });
  return snapshot;
}

void Suspects::NoteDelivery(const Snapshot& delivered, const Instances& left_out) {
  has_delivered_ = true;
  delivered_ = delivered.services;
  delivered_keys_ = delivered.keys;
  left_out_ = left_out;
}

}  // namespace stele::delivery
