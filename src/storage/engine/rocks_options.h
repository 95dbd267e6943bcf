// How RocksDB is set up: a narrow, old and well-trodden part of it, because Debian's 7.8 gets no
// updates. docs/internals/store.md says why each choice was made.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "rocksdb/cache.h"
#include "rocksdb/env.h"
#include "rocksdb/options.h"
#include "src/storage/engine/engine.h"

namespace stele::storage {

class FlushFence;

struct RocksEngineOptions {
  std::size_t block_cache_bytes = std::size_t{128} << 20;
  // Unflushed batches of all families together; the log that must be replayed after a crash is of
  // this order.
  std::size_t memtable_bytes = std::size_t{24} << 20;
  // Writes wait while so many are full. Those that fill during a flush have half the size.
  int memtables_max = 2;
  // A compaction gives back the space of a whole table only once its successor is written: on a
  // small disk tables must be small.
  std::size_t table_file_bytes = std::size_t{32} << 20;
  // Of compactions in the background, as long as no write waits for them.
  std::int64_t compaction_bytes_per_second = std::int64_t{128} << 20;
  // Lowers that rate (compaction_pace.h). Any thread.
  std::function<int()> compaction_slowdown = [] { return 1; };
  // Tables kept open. A read of any other opens it first, which costs more than the read.
  int open_files_max = 512;
  int background_threads_max = 2;
  bool compress = true;
  // Where the files are; null: on the disk. Outlives the engine. With one, nothing is written, and
  // no call that writes is allowed.
  rocksdb::Env* read_only_env = nullptr;
  // A flush or compaction in the background failed, so no write will succeed any more; only a
  // compaction that found the disk full is tried again. kResourceExhausted: a flush found it full;
  // the owner must end the process before it returns, because RocksDB would go on by itself
  // (docs/internals/store.md). On a thread of RocksDB; must not call the engine.
  std::function<void(const absl::Status&)> background_failed = {};
  // What ReclaimSpace leaves free on the disk beside what flushes need: little, as it makes room.
  std::uint64_t room_beside_reclaiming = std::uint64_t{8} << 20;
  // While ReclaimSpace runs and the files are larger than this, writes are slowed so that it
  // catches up.
  std::uint64_t slow_writes_from_bytes = UINT64_MAX;
  // What compactions in the background leave. Any thread.
  std::function<std::uint64_t()> room_for_others = [] { return std::uint64_t{8} << 20; };
  // One would have left less, and is tried again. Any thread; must not call the engine.
  std::function<void()> compaction_lacks_room = {};
  // A flush is about to meet the end of the disk, and goes on with what room the callee makes
  // before it returns. Any thread; must not call the engine.
  std::function<void()> flush_lacks_room = {};
  // A flush could not create a file. The callee may wait, and returns whether to try again. Any
  // thread; must not call the engine.
  std::function<bool()> flush_lacks_file = {};
  // A read met bytes that are not what was written. Any thread; the read then fails, too.
  std::function<void(const absl::Status&)> damaged = {};
  // Flushes wait for it. May be null; outlives the engine.
  FlushFence* fence = nullptr;
};

// The largest flushed file that RocksDB moves down the levels as it is. It must rewrite a larger
// one before any deleted value below it can be reclaimed, and a full disk has no room for that.
std::size_t MovableFileBytes(const RocksEngineOptions& options);

const char* FamilyName(Family family);

rocksdb::DBOptions MakeDbOptions(const RocksEngineOptions& options);
rocksdb::ColumnFamilyOptions MakeFamilyOptions(const RocksEngineOptions& options, Family family,
                                               const std::shared_ptr<rocksdb::Cache>& cache);

}  // namespace stele::storage
