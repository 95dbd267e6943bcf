stele_library(stele_feature_quota
  SOURCES feature.cc quota_gate.cc quota_metrics.cc request_cost.cc user_turns.cc
  LIBS stele_cluster_member)
stele_split(stele_feature_quota cold feature.cc quota_metrics.cc)
