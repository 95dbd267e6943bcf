stele_library(stele_feature_spares SOURCES feature.cc replacer.cc spares.cc LIBS stele_cluster_member)
stele_cold(stele_feature_spares)
