# Images that travel between hosts without a registry.
stele_library(stele_fleet_copies SOURCES copies.cc covered_files.cc LIBS stele_fleet_store)
stele_library(stele_fleet_gzip SOURCES gzip_file.cc LIBS stele_system ZLIB::ZLIB)
# The agent's side.
stele_library(stele_fleet_images
  SOURCES blob_store.cc image_chores.cc image_holder.cc peer_fetch.cc
  LIBS stele_fleet_copies stele_fleet_gzip stele_fleet_transfer)
stele_optimize(0 stele_fleet_copies stele_fleet_gzip stele_fleet_images)
