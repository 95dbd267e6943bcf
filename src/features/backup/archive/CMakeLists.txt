# The backup archive: its storage, its format, and how it is written and replayed.
pkg_check_modules(EXPAT REQUIRED IMPORTED_TARGET expat)
pkg_check_modules(ZSTD REQUIRED IMPORTED_TARGET libzstd)
stele_library(stele_archive
  SOURCES archive.cc catalog.cc checker.cc checkpoint_upload.cc directory_storage.cc
          envelope.cc location.cc replay.cc restore.cc retention.cc s3_credentials.cc s3_listing.cc
          s3_storage.cc segment_reader.cc uploader.cc
          credential_source.cc inventory.cc archive_chain.cc lineage.cc ownership.cc proof.cc prune.cc
          s3_signature.cc sealed_authorities.cc source_time.cc time_search.cc archive_maintenance.cc key_chain.cc
          access.cc losses.cc succession.cc
  LIBS stele_archive_proto stele_member stele_text_files PkgConfig::EXPAT PkgConfig::ZSTD
       stele_curl stele_pki)
stele_cold(stele_archive)
stele_split(stele_archive hot replay.cc segment_reader.cc)
