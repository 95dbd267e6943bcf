# The folders mirror those of src/features. The tests of the archive are in tests/archive.
stele_test(stele_features_test
  SOURCES follow/fallback_steps_test.cc follow/source_rules_test.cc follow/switch_rules_test.cc
          import/import_check_test.cc import/import_plan_test.cc
          pki/access_apply_test.cc pki/pki_test.cc pods/stopping_pod_test.cc
          quota/user_turns_test.cc spares/spares_test.cc
  LIBS stele_engine_mem stele_features)
