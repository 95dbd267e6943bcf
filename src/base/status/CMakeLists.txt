# Judges the members' reports, for `stele status`, the console and the members' own metrics.
stele_library(stele_findings
  SOURCES backup_findings.cc cluster_findings.cc follow_findings.cc protection_findings.cc
          slow_findings.cc spare_findings.cc survey.cc verdict.cc
  LIBS stele_proto stele_text)
stele_optimize(1 COLD stele_findings)
