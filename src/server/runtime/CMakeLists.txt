# Clocks, worker threads, logging and the service manager.
stele_library(stele_runtime
  SOURCES brief_passes.cc clock.cc log_file.cc log_rotation.cc logging.cc open_files.cc service_notify.cc service_report.cc
          slow_requests.cc system_host.cc thread_runner.cc
  LIBS stele_base absl::any_invocable absl::inlined_vector nlohmann_json::nlohmann_json spdlog::spdlog
       ZLIB::ZLIB)
target_link_libraries(stele_runtime PRIVATE protobuf::libprotobuf)  # for its log handler
