# The ordered store on RocksDB.

# From the archive RocksDB is called directly, and 3 MiB less of it are in memory. The thread
# sanitizer's list of exceptions knows it as a library.
set(rocksdb RocksDB::rocksdb-shared)
if(NOT STELE_SANITIZE)
  find_library(ROCKSDB_ARCHIVE librocksdb.a REQUIRED)
  set(rocksdb ${ROCKSDB_ARCHIVE} gflags snappy z bz2 lz4 zstd)
endif()
stele_library(stele_engine_rocks
  SOURCES rocks_engine.cc rocks_options.cc rocks_reads.cc space_reclaimer.cc table_files.cc
          long_key_blocks.cc manifest_guard.cc memtable_order.cc read_ahead.cc table_cuts.cc table_sizes.cc
  LIBS stele_crc32c stele_file_system absl::status absl::statusor absl::strings ${rocksdb})
