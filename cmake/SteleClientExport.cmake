# Makes the client library usable from other projects, as the target stele::client.
include(CMakePackageConfigHelpers)
include(GNUInstallDirs)

# stele_export_client(HEADERS name... INCLUDED_HEADERS name... MESSAGES name...)
# Each of HEADERS becomes <stele/NAME.h>, which includes src/client/NAME.h. That file, the
# INCLUDED_HEADERS and the headers of the MESSAGES are installed in include/stele/tree, with the
# paths that they have in the source tree.
function(stele_export_client)
  cmake_parse_arguments(ARG "" "" "HEADERS;INCLUDED_HEADERS;MESSAGES" ${ARGN})
  add_library(stele::client ALIAS stele_client)
  target_compile_features(stele_client PUBLIC cxx_std_20)
  foreach(name ${ARG_HEADERS})
    file(CONFIGURE OUTPUT ${STELE_GEN_DIR}/stele/${name}.h
         CONTENT "#pragma once\n#include \"src/client/${name}.h\"  // IWYU pragma: export\n")
  endforeach()
  if(NOT PROJECT_IS_TOP_LEVEL)
    target_include_directories(stele_client SYSTEM INTERFACE ${PROJECT_SOURCE_DIR})
    return()
  endif()

  set(include ${CMAKE_INSTALL_INCLUDEDIR})
  set(tree ${include}/stele/tree)
  foreach(name ${ARG_HEADERS})
    install(FILES ${STELE_GEN_DIR}/stele/${name}.h DESTINATION ${include}/stele COMPONENT library)
  endforeach()
  foreach(name ${ARG_HEADERS} ${ARG_INCLUDED_HEADERS})
    install(FILES ${name}.h DESTINATION ${tree}/src/client COMPONENT library)
  endforeach()
  foreach(name ${ARG_MESSAGES})
    install(FILES ${STELE_GEN_DIR}/proto/${name}.pb.h DESTINATION ${tree}/proto COMPONENT library)
  endforeach()

  foreach(name client base grpc_stubs proto)
    set_target_properties(stele_${name} PROPERTIES EXPORT_NAME ${name})
    install(TARGETS stele_${name} EXPORT SteleTargets ARCHIVE COMPONENT library
            INCLUDES DESTINATION ${include} ${tree})
  endforeach()
  set(destination ${CMAKE_INSTALL_LIBDIR}/cmake/Stele)
  set(version_file ${PROJECT_BINARY_DIR}/export/SteleConfigVersion.cmake)
  write_basic_package_version_file(${version_file} COMPATIBILITY SameMajorVersion)
  install(EXPORT SteleTargets NAMESPACE stele:: DESTINATION ${destination} COMPONENT library)
  install(FILES ${PROJECT_SOURCE_DIR}/cmake/SteleConfig.cmake ${version_file}
          DESTINATION ${destination} COMPONENT library)
endfunction()
