#include "src/storage/member/current_store.h"

#include <filesystem>
#include <mutex>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "src/base/prefix.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/replace_file.h"

namespace stele::server {
namespace {

constexpr char kStorePrefix[] = "store-";

// The index in the name of a store; none for any other name.
std::optional<std::uint64_t> IndexOfStore(absl::string_view name) {
  std::uint64_t index = 0;
  if (!absl::ConsumePrefix(&name, kStorePrefix) || !absl::SimpleAtoi(name, &index)) {
    return std::nullopt;
  }
  return index;
}

}  // namespace

CurrentStore::CurrentStore(storage::FileSystem* fs, std::string dir, OpenEngine open_engine,
                           const storage::StateMachineOptions& options)
    : fs_(fs), dir_(std::move(dir)), open_engine_(std::move(open_engine)), options_(options) {}

absl::StatusOr<std::unique_ptr<CurrentStore>> CurrentStore::Open(
    storage::FileSystem* fs, const std::string& dir, const std::string& keep,
    OpenEngine open_engine, const storage::StateMachineOptions& options) {
  if (!fs->Exists(dir)) {
    // What is durable in a directory is lost with the directory's own name.
    absl::Status status = fs->CreateDir(dir);
    if (status.ok()) status = fs->SyncDir(std::filesystem::path(dir).parent_path());
    if (!status.ok()) return status;
  }
  std::unique_ptr<CurrentStore> store(new CurrentStore(fs, dir, std::move(open_engine), options));
  const absl::StatusOr<std::string> in_force = StoreInForce(fs, dir);
  if (!in_force.ok()) return in_force.status();
  const std::string& name = *in_force;
  if (fs->Exists(store->PathOf(kStorePointerName))) {
    // A process that died in the middle of a switch may have left a name that is visible and not
    // yet durable. Everything from here on, down to what the log releases, builds on this store.
    if (absl::Status status = fs->SyncDir(dir); !status.ok()) return status;
  } else {
    // A crash must not leave a CURRENT that names nothing: the directory is durable first.
    absl::Status status = fs->CreateDir(store->PathOf(name));
    if (status.ok()) status = fs->SyncDir(dir);
    if (status.ok()) status = store->PointAt(name);
    if (!status.ok()) return status;
  }
  absl::StatusOr<std::shared_ptr<Opened>> opened = store->OpenNamed(name);
  if (!opened.ok()) return opened.status();
  {
    const std::lock_guard lock(store->mutex_);
    store->opened_ = *std::move(opened);
  }
  if (absl::Status removed = store->RemoveLeftovers(keep); !removed.ok()) return removed;
  return store;
}

absl::Status CurrentStore::RemoveLeftovers(const std::string& keep) {
  // If the log does not continue this store, another one here may be the only one that it does.
  const bool is_behind = state_machine().applied_index().value < IndexOfStore(keep).value_or(0);
  if (is_behind && !fs_->Exists(PathOf(keep))) return absl::OkStatus();
  const absl::StatusOr<std::vector<std::string>> entries = fs_->List(dir_);
  if (!entries.ok()) return entries.status();
  for (const std::string& entry : *entries) {
    if (entry == kStorePointerName || entry == kPlaceName) continue;
    if (entry == opened_->name || entry == keep) continue;
    if (absl::Status status = fs_->RemoveTree(PathOf(entry)); !status.ok()) return status;
  }
  return absl::OkStatus();
}

CurrentStore::Opened::Opened(CurrentStore* store, std::string name_in)
    : fs(store->fs_), in_use(store->in_use_), name(std::move(name_in)), path(store->PathOf(name)) {
  const std::lock_guard lock(in_use->mutex);
  in_use->names.insert(name);
}

CurrentStore::Opened::~Opened() {
  auto close = [fs = fs, in_use = in_use, name = name, path = path, is_former = is_former.load(),
                engine = std::move(engine), state_machine = std::move(state_machine)]() mutable {
    state_machine.reset();
    engine.reset();
    const std::lock_guard lock(in_use->mutex);
    in_use->names.erase(name);
    if (is_former) fs->RemoveTree(path).IgnoreError();  // else the next start removes it
  };
  background ? background(std::move(close)) : close();
}

absl::StatusOr<std::shared_ptr<CurrentStore::Opened>> CurrentStore::OpenNamed(
    const std::string& name) {
  auto opened = std::make_shared<Opened>(this, name);
  absl::StatusOr<std::unique_ptr<storage::Engine>> engine = open_engine_(opened->path);
  if (!engine.ok()) return engine.status();
  opened->engine = *std::move(engine);
  absl::StatusOr<std::unique_ptr<storage::StateMachine>> state_machine =
      storage::StateMachine::Open(opened->engine.get(), options_);
  if (!state_machine.ok()) return state_machine.status();
  opened->state_machine = *std::move(state_machine);
  return opened;
}

std::shared_ptr<CurrentStore::Opened> CurrentStore::Hold() {
  const std::lock_guard lock(mutex_);
  return opened_;
}

std::shared_ptr<const storage::ReadView> CurrentStore::View() {
  std::shared_ptr<Opened> opened = Hold();
  // The view's bytes belong to the engine: whoever holds the view holds the store.
  struct Held {
    std::shared_ptr<Opened> opened;
    std::shared_ptr<const storage::ReadView> view;
  };
  auto held = std::make_shared<Held>();
  held->view = opened->state_machine->View();
  held->opened = std::move(opened);
  const storage::ReadView* view = held->view.get();
  return {std::move(held), view};
}

absl::Status CurrentStore::ReclaimSpace(std::atomic<bool>* given_up) {
  return Hold()->engine->ReclaimSpace(given_up);
}

void CurrentStore::InBackground(absl::AnyInvocable<void()> job) {
  auto task = [opened = Hold(), job = std::move(job)]() mutable { job(); };
  background_ ? background_(std::move(task)) : task();
}

void CurrentStore::CheckpointFlushed(std::string dir, absl::AnyInvocable<void(bool)> done) {
  InBackground([source = &engine(), dir = std::move(dir), done = std::move(done)]() mutable {
    done(source->CheckpointFlushed(dir).ok());
  });
}

std::vector<storage::StoredFile> CurrentStore::Files() { return Hold()->engine->Files(); }

absl::Status CurrentStore::SwitchTo(const std::string& name) {
  // An engine would make an empty store where there is none.
  if (!fs_->Exists(PathOf(name))) {
    return absl::NotFoundError(absl::StrCat(PathOf(name), " is missing"));
  }
  absl::StatusOr<std::shared_ptr<Opened>> next = OpenNamed(name);
  if (!next.ok()) return next.status();
  absl::Status status;
  if (before_switch_) status = before_switch_(&engine(), (*next)->engine.get());
  if (status.ok()) status = PointAt(name);
  if (!status.ok()) return status;
  std::shared_ptr<Opened> former;
  {
    const std::lock_guard lock(mutex_);
    former = std::exchange(opened_, *std::move(next));
  }
  former->background = background_;
  former->is_former = true;
  former.reset();
  RemoveObsolete();
  return absl::OkStatus();
}

void CurrentStore::RemoveObsolete() {
  const std::uint64_t applied = View()->applied_index().value;
  const std::lock_guard lock(in_use_->mutex);
  const absl::StatusOr<std::vector<std::string>> names = fs_->List(dir_);
  if (!names.ok()) return;  // the next start removes them, too
  for (const std::string& name : *names) {
    const std::optional<std::uint64_t> index = IndexOfStore(name);
    if (in_use_->names.contains(name) || !index || *index > applied) continue;
    fs_->RemoveTree(PathOf(name)).IgnoreError();
  }
}

absl::Status CurrentStore::PointAt(const std::string& name) {
  return storage::ReplaceFile(fs_, dir_, kStorePointerName, name + "\n");
}

std::string SnapshotStoreName(raft::Index index) { return absl::StrCat(kStorePrefix, index.value); }

absl::StatusOr<std::string> StoreInForce(storage::FileSystem* fs, const std::string& dir) {
  const std::string path = absl::StrCat(dir, "/", kStorePointerName);
  if (!fs->Exists(path)) {
    // A newer one may have been received and never installed.
    std::set<std::uint64_t> indexes;
    for (const std::string& name : fs->List(dir).value_or(std::vector<std::string>())) {
      if (const std::optional<std::uint64_t> index = IndexOfStore(name)) indexes.insert(*index);
    }
    return indexes.empty() ? kFirstStoreName : SnapshotStoreName({*indexes.begin()});
  }
  const absl::StatusOr<std::string> pointer = fs->ReadAll(path);
  if (!pointer.ok()) return pointer.status();
  std::string name(absl::StripSuffix(*pointer, "\n"));
  // All others below `dir` are removed, so nothing but the name of a store will do.
  if (!absl::StartsWith(name, kStorePrefix) || absl::StrContains(name, "/") ||
      !fs->Exists(absl::StrCat(dir, "/", name))) {
    return absl::DataLossError(
        absl::StrCat(path, ": names '", name, "', which is no store of this directory"));
  }
  return name;
}

absl::Status FinishInstall(const storage::LogStore& log, CurrentStore* store) {
  if (store->state_machine().applied_index() >= log.first_index().Previous()) {
    return absl::OkStatus();
  }
  // The log restarted behind a snapshot, and the crash came before the store was switched.
  absl::Status status = store->SwitchTo(SnapshotStoreName(log.LatestSnapshot().last.index));
  if (status.ok()) return status;
  // A store that is not there is lost. What passes, as a full disk does, is no damage.
  if (absl::IsNotFound(status)) status = absl::DataLossError(status.message());
  return Prefix(absl::StrCat("holds entries up to ", store->state_machine().applied_index().value,
                             " only, but the log begins at ", log.first_index().value, ": "),
                status);
}

}  // namespace stele::server
