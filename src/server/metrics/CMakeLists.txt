# The counters and histograms that the other folders update.
stele_library(stele_metrics
  SOURCES front_meters.cc limit_hits.cc meter.cc
  LIBS absl::time)
