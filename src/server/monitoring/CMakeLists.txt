# Health checks and the metrics page.
stele_library(stele_monitoring
  SOURCES call_metrics.cc families.cc health_checks.cc http_endpoints.cc member_report.cc metrics_text.cc
          finding_metrics.cc process_metrics.cc recent_timings.cc request_metrics.cc thread_times.cc
  LIBS stele_api stele_findings stele_peer stele_watch prometheus-cpp::core)
stele_cold(stele_monitoring)
stele_unity_group(health_checks.cc)
stele_unity_group(process_metrics.cc)
