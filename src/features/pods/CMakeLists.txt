stele_library(stele_feature_pods
  SOURCES declared_state.cc feature.cc pod_watch.cc scale_down.cc
  LIBS stele_feature_backup)
stele_cold(stele_feature_pods)
