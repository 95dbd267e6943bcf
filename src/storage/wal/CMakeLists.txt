# The write-ahead log and the log store.
stele_library(stele_crc32c SOURCES crc32c.cc LIBS ${ISAL_LIBRARY})

stele_library(stele_log
  SOURCES
    batch_encoder.cc
    log_contents.cc
    log_store.cc
    payloads.cc
    record.cc
    recovery.cc
    segment_bytes.cc
    segment_reader.cc
    segment_writer.cc
    wal.cc
  LIBS stele_crc32c stele_file_system absl::status absl::statusor absl::strings absl::str_format
    absl::function_ref)
