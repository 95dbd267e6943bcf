# Manual pages, completions and a sample configuration, made of the tables that --help is made of.
stele_library(stele_manual_page SOURCES page.cc LIBS stele_version absl::strings fmt::fmt)

set(STELE_MANUAL_DIR ${CMAKE_BINARY_DIR}/manual)
file(MAKE_DIRECTORY ${STELE_MANUAL_DIR})
add_custom_target(stele_manual ALL)

# stele_manual_file(NAME COMPONENT component DESTINATION dir COMMAND program argument...): a file
# with what the command prints, installed in share/.
function(stele_manual_file name)
  cmake_parse_arguments(ARG "" "COMPONENT;DESTINATION" "COMMAND" ${ARGN})
  set(file ${STELE_MANUAL_DIR}/${name})
  list(GET ARG_COMMAND 0 program)
  add_custom_command(OUTPUT ${file} COMMAND ${ARG_COMMAND} > ${file}
                     DEPENDS ${program} stele_manual_page VERBATIM)
  add_custom_target(stele_manual_${name} DEPENDS ${file})
  add_dependencies(stele_manual stele_manual_${name})
  install(FILES ${file} DESTINATION share/${ARG_DESTINATION} COMPONENT ${ARG_COMPONENT})
endfunction()

add_executable(steled_manual steled_manual.cc)
stele_optimize(0 stele_manual_page steled_manual)
target_link_libraries(steled_manual PRIVATE stele_manual_page stele_features)
stele_manual_file(steled.8 COMPONENT server DESTINATION man/man8 COMMAND steled_manual page)
stele_manual_file(stele.yaml COMPONENT server DESTINATION doc/stele-server/examples
                  COMMAND steled_manual config)

if(STELE_WITHOUT_GRPC)
  return()
endif()

add_executable(stele_page stele_page.cc)
target_link_libraries(stele_page PRIVATE stele_manual_page stele_help stele_extensions)
stele_manual_file(stele.1 COMPONENT client DESTINATION man/man1 COMMAND stele_page)

add_executable(help_page help_page.cc)
target_link_libraries(help_page PRIVATE stele_manual_page)
if(STELE_FLEET)
  stele_manual_file(stele-agent.1 COMPONENT agent DESTINATION man/man1
    COMMAND stele-agent --help | $<TARGET_FILE:help_page> stele-agent "runs the containers of a fleet")
endif()
if(NOT STELE_PROGRAMS_ONLY)
  stele_manual_file(stele-bench.1 COMPONENT client DESTINATION man/man1
    COMMAND stele-bench --help | $<TARGET_FILE:help_page> stele-bench "loads a server of the etcd v3 API")
  stele_manual_file(stele-conformance.1 COMPONENT client DESTINATION man/man1
    COMMAND stele-conformance --help | $<TARGET_FILE:help_page> stele-conformance "compares a server with etcd")
endif()

stele_manual_file(stele COMPONENT client DESTINATION bash-completion/completions
                  COMMAND stele completion bash)
stele_manual_file(_stele COMPONENT client DESTINATION zsh/vendor-completions
                  COMMAND stele completion zsh)
stele_manual_file(stele.fish COMPONENT client DESTINATION fish/vendor_completions.d
                  COMMAND stele completion fish)
stele_optimize(0 stele_page help_page)
