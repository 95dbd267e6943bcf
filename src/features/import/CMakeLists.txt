# The import of etcd's data directory, together with the other members of its cluster.
stele_library(stele_feature_import
  SOURCES etcd_import.cc etcd_origin.cc etcd_probe.cc feature.cc import_check.cc import_plan.cc
          import_advice.cc import_service.cc import_survey.cc
  LIBS stele_cluster_member)
stele_optimize(1 COLD stele_feature_import)
