# Tests of src/raft.
stele_library(stele_raft_describe SOURCES describe.cc LIBS stele_raft)
stele_test(stele_raft_test OPTIMIZED
  SOURCES
    cluster_test.cc
    conf_change_test.cc
    memory_log.cc
    mutant_test.cc
    paper_test.cc
    parts_test.cc
    quorum_test.cc
    replacement_model_test.cc
    script_cluster.cc
    script_test.cc
    test_node.cc
  LIBS stele_raft_describe absl::flat_hash_set
  EXCLUDED_CASES *.DISABLED_ThreeTerms
  PLANTING_CASES PlantedBugs/* CoreMutantTest.* Script.*_mutation
  TIMEOUT 180)
stele_unity_group(quorum_test.cc replacement_model_test.cc)
# Disabled in the program, because it takes a minute and 3 GB.
stele_add_test(ReplacementModelTest.ThreeTerms TIMEOUT 1800 LONG WEIGHT 2
  COMMAND stele_raft_test --gtest_also_run_disabled_tests --gtest_filter=*.DISABLED_ThreeTerms)
