# `stele console`: a web server on loopback, and the page that it serves.
stele_library(stele_console
  SOURCES access_calls.cc
          api.cc cluster_calls.cc commands.cc guard.cc history_calls.cc key_calls.cc plans.cc
          search_calls.cc service_calls.cc web_server.cc wire.cc
  LIBS stele_delivery stele_status stele_http)
stele_optimize(0 stele_console)

# The assets are a translation unit of their own, so that changing one compiles nothing else.
file(GLOB assets CONFIGURE_DEPENDS assets/*)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/embedded_assets.cc)
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DFOLDER=${CMAKE_CURRENT_SOURCE_DIR}/assets -DOUTPUT=${embedded}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_assets.cmake
  DEPENDS ${assets} embed_assets.cmake
  COMMENT "Embedding the console's assets")
target_sources(stele_console PRIVATE ${embedded})
