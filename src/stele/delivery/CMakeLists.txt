# `stele exec`, `render` and `rollout`: keys and services as a program's environment and as files.
find_path(MUSTACHE_INCLUDE_DIR kainjow/mustache.hpp REQUIRED)
# This build of Lua raises errors as exceptions, so destructors run.
pkg_check_modules(LUA REQUIRED IMPORTED_TARGET lua5.4-c++)
stele_library(stele_delivery
  SOURCES environment.cc exec_command.cc expressions.cc feed.cc layers.cc name_order.cc
          output_file.cc render_command.cc renderer.cc replica.cc rollout.cc rollout_commands.cc
          rollout_store.cc snapshot.cc presence.cc rollout_survey.cc stale_files.cc suspects.cc
          template.cc template_syntax.cc
  LIBS stele_discovery stele_service_commands stele_system stele_status stele_supervisor)
target_link_libraries(stele_delivery PRIVATE PkgConfig::LUA)
target_include_directories(stele_delivery SYSTEM PRIVATE ${MUSTACHE_INCLUDE_DIR})
stele_optimize(0 stele_delivery)
