# Tests of src/raft.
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
  LIBS stele_raft absl::flat_hash_set
  TIMEOUT 180)
stele_unity_group(quorum_test.cc replacement_model_test.cc)
