# A subfolder includes only those before it: wal, engine, auth, mvcc, tables, state_machine, etcd,
# backup, member, archive. tests/layout_test.py checks that. The files at this level come first.
stele_library(stele_file_system
  SOURCES free_space.cc posix_file_system.cc replace_file.cc synced_file.cc
  LIBS absl::status absl::statusor absl::strings)
stele_library(stele_sha256 SOURCES sha256.cc LIBS OpenSSL::Crypto absl::strings)

add_subdirectory(wal)
add_subdirectory(engine)
add_subdirectory(state_machine)  # one library with auth, mvcc and tables
add_subdirectory(etcd)
add_subdirectory(backup)
add_subdirectory(member)
