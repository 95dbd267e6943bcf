# The judge of what clients saw, for the simulator and for tests against real processes.
stele_library(stele_history
  SOURCES
    check_leases.cc check_operations.cc check_watches.cc describe.cc evaluation.cc
    history_checks.cc linearizable.cc revision_model.cc
  LIBS absl::flat_hash_map absl::flat_hash_set absl::strings)
stele_unity_group(linearizable.cc)

# Records from messages of the API.
stele_library(stele_history_wire
  SOURCES wire_records.cc
  LIBS stele_history stele_proto absl::status)

stele_test(stele_history_test OPTIMIZED
  SOURCES corrupted_history_test.cc good_history.cc linearizable_test.cc
    nested_test.cc speed_test.cc
  LIBS stele_history
  LONG_CASES SpeedTest.*
  LABELS history)

# Random requests, for the same two.
stele_library(stele_history_draw
  SOURCES operation_draw.cc
  LIBS stele_history absl::strings)
