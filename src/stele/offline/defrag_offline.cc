#include "src/stele/offline/defrag_offline.h"

#include <sys/stat.h>

#include <atomic>
#include <cstdio>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/exit_status.h"
#include "src/command/runner.h"
#include "src/storage/engine/rocks_engine.h"
#include "src/storage/member/committed_log.h"
#include "src/storage/member/current_store.h"
#include "src/storage/member/data_dir.h"
#include "src/storage/posix_file_system.h"

namespace stele::cli {
namespace {

// Those that the member's stop has interrupted, and those that a crash has left in the WAL.
absl::Status FinishCompactions(storage::FileSystem* fs, const server::DataDir& dir,
                               storage::Engine* engine) {
  auto store = storage::StateMachine::Open(engine, {});
  if (!store.ok()) return store.status();
  // Start scripts run this command before the member, which can repair its WAL.
  if (const absl::Status status = ApplyCommittedLog(fs, dir, store->get()); !status.ok()) {
    Warn(absl::StrCat("the space of the latest deletes may not be freed: ", status.message(),
                      ". Start the member, and run `stele defrag`"));
    store = storage::StateMachine::Open(engine, {});
    if (!store.ok()) return store.status();
  }
  absl::StatusOr<bool> more = true;
  while (more.value_or(false)) more = (*store)->CompactStep();
  return more.status();
}

absl::Status ReclaimSpaceIn(const std::string& given) {
  storage::PosixFileSystem fs;
  const std::string data_dir = server::DataDir::Resolve(&fs, given);
  // Opening the directory, or the store in it, would create what is missing.
  if (!fs.Exists(absl::StrCat(data_dir, "/member/store/", server::kStorePointerName))) {
    return absl::NotFoundError("it has no store; give the --data-dir of a stopped steled");
  }
  STELE_TRY_ASSIGN(const auto locked, server::DataDir::Open(&fs, data_dir));
  STELE_TRY_ASSIGN(const std::string name, server::StoreInForce(&fs, locked->store()));
  const std::string store = absl::StrCat(locked->store(), "/", name);
  if (!fs.Exists(store + "/CURRENT")) {
    return absl::DataLossError("its store is incomplete; start the member, so that it is repaired");
  }
  STELE_TRY_ASSIGN(const auto engine, storage::OpenRocksEngine(store, {}));
  STELE_TRY(FinishCompactions(&fs, *locked, engine.get()));
  STELE_TRY(engine->Flush());
  std::atomic<bool> cancelled = false;
  return engine->ReclaimSpace(&cancelled);
}

}  // namespace

absl::Status DefragmentDataDir(const std::string& data_dir) {
  umask(S_IRWXG | S_IRWXO);  // as the daemon does for its files
  if (const absl::Status status = ReclaimSpaceIn(data_dir); !status.ok()) {
    return Failure(kExitError, absl::StrCat("Failed to defragment etcd data[", data_dir, "] (",
                                            status.message(), ")"));
  }
  // Scripts wait for these words, which are etcdutl's.
  std::fprintf(stderr, "finished defragmenting directory %s\n", data_dir.c_str());
  return absl::OkStatus();
}

}  // namespace stele::cli
