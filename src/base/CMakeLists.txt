# URLs, socket addresses and thread priorities, for all programs.
stele_library(stele_base
  SOURCES host_port.cc room_thread.cc socket_address.cc url.cc
          certificate_chain.cc dns_srv.cc file_replacement.cc pem_text.cc service_names.cc spawn.cc
          tls_alert.cc
  LIBS absl::status absl::statusor absl::strings absl::time fmt::fmt Threads::Threads OpenSSL::SSL
       absl::cleanup resolv)
stele_cold(stele_base)

stele_library(stele_version SOURCES version.cc)
set_target_properties(stele_version PROPERTIES EXCLUDE_FROM_ALL TRUE)
target_compile_definitions(stele_version PRIVATE STELE_VERSION="${PROJECT_VERSION}")

if(STELE_CLIENT_ONLY)
  return()
endif()
add_subdirectory(curl)
add_subdirectory(text)
add_subdirectory(status)
add_subdirectory(pki)
add_subdirectory(http)
