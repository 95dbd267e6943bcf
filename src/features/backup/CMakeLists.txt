# Continuous backup, and reads of history from its archive.
add_subdirectory(archive)

stele_library(stele_feature_backup
  SOURCES archive_reader.cc archiver.cc backup_metrics.cc backup_settings.cc check_method.cc leader_source.cc
          feature.cc past_stores.cc place.cc verifier.cc
  LIBS stele_archive stele_cluster_member)
stele_cold(stele_feature_backup)
