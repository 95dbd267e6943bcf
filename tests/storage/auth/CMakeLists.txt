# Users and roles in the store.
stele_test(stele_auth_store_test TIMEOUT 120
  SOURCES auth_apply_test.cc auth_changes_test.cc key_set_test.cc
  LIBS stele_store stele_engine_mem)
