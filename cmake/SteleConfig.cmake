# find_package(Stele): the client library, as the target stele::client.
include(CMakeFindDependencyMacro)
find_dependency(Threads)
find_dependency(absl)
find_dependency(Protobuf 3.21)
find_dependency(OpenSSL 3.0)
find_dependency(fmt)
find_dependency(gRPC 1.51)

include(${CMAKE_CURRENT_LIST_DIR}/SteleTargets.cmake)
if(NOT TARGET stele_client)
  add_library(stele_client ALIAS stele::client)
endif()
