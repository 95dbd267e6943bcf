# Tests of the wire contract against the tables in data/.
stele_test(stele_wire_test SOURCES wire_test.cc wire_table.cc LIBS stele_proto absl::strings)

if(STELE_WITHOUT_GRPC)
  return()
endif()

# The conformance suite (docs/testing/simulation.md).
stele_library(stele_conformance_parts
  SOURCES
    answer_check.cc
    case_parser.cc
    case_runner.cc
    case_suite.cc
    case_surroundings.cc
    expansion.cc
    h2_probe.cc
    header_check.cc
    http_check.cc
    http_exchange.cc
    http_steps.cc
    key_universe.cc
    message_match.cc
    method_table.cc
    program.cc
    program_driver.cc
    program_generator.cc
    program_shrink.cc
    random_programs.cc
    report.cc
    server_group.cc
    subject.cc
    watch_driver.cc
    watch_expectation.cc
    watch_judge.cc
    watch_program.cc
    watch_programs.cc
    wire_client.cc
    ../process/harness/server_process.cc
  LIBS
    stele_test_ports stele_grpc_stubs nlohmann_json::nlohmann_json absl::cleanup absl::status absl::statusor
    absl::strings absl::synchronization absl::time PkgConfig::NGHTTP2
    Threads::Threads)
stele_unity_group(case_runner.cc report.cc watch_programs.cc)
stele_unity_group(http_steps.cc http_check.cc program_generator.cc)
stele_unity_group(watch_driver.cc watch_program.cc)
stele_optimize(1 COLD stele_conformance_parts)
target_link_libraries(stele_conformance_parts PRIVATE stele_test_paths)

add_executable(stele-conformance main.cc)
stele_optimize(0 stele-conformance)
target_link_libraries(stele-conformance PRIVATE stele_test_paths)
target_link_libraries(stele-conformance PRIVATE stele_conformance_parts CLI11::CLI11)

stele_install_program(stele-conformance COMPONENT client)
install(DIRECTORY cases DESTINATION share/stele/conformance COMPONENT client)

stele_test(stele_conformance_cases_test
  SOURCES cases_test.cc match_test.cc watch_judge_test.cc LIBS stele_conformance_parts)

# All beside Debian's etcd. STELE_CONFORMANCE_PROGRAMS and STELE_CONFORMANCE_WATCH_PROGRAMS in the
# environment say how many programs there are.
stele_add_test(stele_conformance_cases TIMEOUT 600 LABELS process WEIGHT 2
  COMMAND stele-conformance cases --reference-server etcd --cases ${CMAKE_CURRENT_SOURCE_DIR}/cases
  SHORT_ARGS --no-reference)
stele_add_test(stele_conformance_programs TIMEOUT 1200 LABELS process WEIGHT 4
  COMMAND stele-conformance programs --reference-server etcd
  SHORT_ARGS --programs 50)
stele_add_test(stele_conformance_watches TIMEOUT 600 LABELS process WEIGHT 4
  COMMAND stele-conformance watches --threads 2 --reference-server etcd
  SHORT_ARGS --watch-programs 400)
# A suite that cannot fail would prove nothing.
add_test(NAME stele_conformance_fails
         COMMAND stele-conformance cases --no-reference
                 --cases ${CMAKE_CURRENT_SOURCE_DIR}/wrong_cases)
set_tests_properties(stele_conformance_fails PROPERTIES
  TIMEOUT 60 PASS_REGULAR_EXPRESSION "count: expected 2, got 1")
