# Containers across hosts, and service discovery. Uses the store only through the client library.
pkg_check_modules(HTTPLIB REQUIRED IMPORTED_TARGET cpp-httplib>=0.11)
pkg_check_modules(LDNS REQUIRED IMPORTED_TARGET ldns>=1.8)
pkg_check_modules(CURL REQUIRED IMPORTED_TARGET libcurl>=7.88)

add_subdirectory(model)
add_subdirectory(store)
add_subdirectory(scheduler)
add_subdirectory(fence)
add_subdirectory(agent)
add_subdirectory(compose)
add_subdirectory(discovery)
add_subdirectory(cli)
