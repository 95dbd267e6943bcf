# HTTP requests with libcurl.
stele_library(stele_curl SOURCES client.cc library.cc
              LIBS absl::statusor absl::time OpenSSL::SSL ${CMAKE_DL_LIBS})
stele_optimize(1 COLD stele_curl)
