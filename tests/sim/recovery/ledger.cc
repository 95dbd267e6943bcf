#include "tests/sim/recovery/ledger.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"
#include "proto/command.pb.h"
#include "src/storage/member/boot_record.h"
#include "src/storage/member/current_store.h"
#include "tests/sim/journal.h"

namespace stele::sim {
namespace {

void AddStore(SimFileSystem* disk, const StoreImages& images, const std::string& dir,
              Holdings* holdings) {
  const absl::StatusOr<storage::FamilyMaps> maps = images.Load(disk, dir);
  if (!maps.ok()) return;
  const storage::PersistentMap& keys = (*maps)[static_cast<std::size_t>(storage::Family::kKey)];
  for (const auto* at = keys.FirstAtOrAfter(""); at != nullptr; at = keys.FirstAfter(at->key)) {
    holdings->held.insert(at->key);
    holdings->committed.insert(at->key);
  }
}

// `dir` is member/, or a directory that was set aside. Copies that a start removes do not count.
void AddMember(SimFileSystem* disk, const StoreImages& images, const std::string& dir,
               Holdings* holdings) {
  const std::string stores = dir + "/store/";
  AddStore(disk, images, stores + server::StoreInForce(disk, stores).value_or(""), holdings);
  const auto log = storage::LogStore::Open(disk, dir + "/wal", {});
  if (!log.ok()) return;
  AddStore(disk, images, stores + server::SnapshotStoreName((*log)->LatestSnapshot().last.index),
           holdings);
  std::vector<raft::Entry> entries;
  if ((*log)->first_index() > (*log)->last_index() ||
      (*log)->Entries((*log)->first_index(), (*log)->last_index().Next(),
                      std::numeric_limits<std::uint64_t>::max(),
                      &entries) != raft::LogReadStatus::kOk) {
    return;
  }
  for (const raft::Entry& entry : entries) {
    stelepb::Command command;
    if (!command.ParseFromString(std::string(entry.data.view())) || !command.has_put()) continue;
    holdings->held.insert(command.put().key());
    if (entry.id.index <= (*log)->hard_state().commit) {
      holdings->committed.insert(command.put().key());
    }
  }
}

void AddTree(SimFileSystem* disk, const StoreImages& images, const std::string& dir,
             Holdings* holdings) {
  const absl::StatusOr<std::vector<std::string>> names = disk->List(dir);
  if (!names.ok()) return;
  if (disk->Exists(dir + "/store") || disk->Exists(dir + "/wal")) {
    AddMember(disk, images, dir, holdings);
  }
  for (const std::string& name : *names) {
    if (name == "store" || name == "wal" || name == "restoring" || name == "replaced.part" ||
        name == "etcd") {
      continue;
    }
    AddTree(disk, images, absl::StrCat(dir, "/", name), holdings);
  }
}

}  // namespace

void Holdings::Add(SimFileSystem* disk, const StoreImages& images) {
  AddTree(disk, images, "", this);
}

void Ledger::OnAcknowledged(const std::string& key, std::int64_t revision) {
  revisions_[key] = revision;
  protected_.insert(key);
}

void Ledger::CheckDisks(const Holdings& now) {
  for (const std::string& key : protected_) {
    if (!now.held.contains(key)) {
      throw Violation(absl::StrCat("lost: the acknowledged write ", key, " is on no disk"));
    }
  }
  overwritten_tails_ +=
      std::erase_if(in_tails_, [&now](const std::string& key) { return !now.held.contains(key); });
}

void Ledger::Rebase(const Holdings& now) {
  protected_.clear();
  in_tails_.clear();
  for (const auto& [key, revision] : revisions_) {
    if (now.held.contains(key)) (now.committed.contains(key) ? protected_ : in_tails_).insert(key);
  }
}

std::vector<std::string> Ledger::CheckState(const std::string& who, const storage::ReadView& view) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  request.set_sort_target(etcdserverpb::RangeRequest::MOD);
  request.set_sort_order(etcdserverpb::RangeRequest::ASCEND);
  etcdserverpb::RangeResponse response;
  if (!view.Range(request, &response).ok()) throw Violation("unreadable: the store of " + who);
  std::vector<std::string> keys;
  for (const mvccpb::KeyValue& kv : response.kvs()) {
    const std::string before = keys.empty() ? "nothing" : keys.back();
    const std::string& known = predecessors_.emplace(kv.key(), before).first->second;
    if (known != before) {
      throw Violation(absl::StrCat("mixed: ", who, " has ", kv.key(), " after ", before,
                                   ", but another store has it after ", known));
    }
    const auto acknowledged = revisions_.find(kv.key());
    if (acknowledged != revisions_.end() && acknowledged->second != kv.mod_revision()) {
      throw Violation(absl::StrCat("mixed: ", who, " has ", kv.key(), " at revision ",
                                   kv.mod_revision(), " instead of ", acknowledged->second));
    }
    keys.push_back(kv.key());
  }
  return keys;
}

void Ledger::CheckComplete(const std::string& who, const std::vector<std::string>& keys) const {
  const std::set<std::string> served(keys.begin(), keys.end());
  for (const std::string& key : protected_) {
    if (!served.contains(key)) {
      throw Violation(absl::StrCat("incomplete: ", who, " lacks the acknowledged write ", key));
    }
  }
}

}  // namespace stele::sim
