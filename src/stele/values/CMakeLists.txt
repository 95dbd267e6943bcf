# Values as people read them: JSON, Kubernetes objects, and secrets masked.
stele_library(stele_values
  SOURCES json_text.cc kubernetes.cc schema.cc secrets.cc view.cc yaml_text.cc
  LIBS stele_text nlohmann_json::nlohmann_json protobuf::libprotobuf)
stele_optimize(1 COLD stele_values)

# The field names of Kubernetes' built-in kinds, if its .proto files are on this machine.
set(STELE_KUBERNETES_API "" CACHE PATH "A directory that has k8s.io/api with its .proto files")
set(api ${STELE_KUBERNETES_API})
if(NOT api AND EXISTS /usr/share/gocode/src/k8s.io/api)
  set(api /usr/share/gocode/src)
elseif(NOT api)
  set(api ${PROJECT_SOURCE_DIR}/build/kubernetes-api)  # from tools/references/unpack_kubernetes_api
endif()
file(GLOB protos CONFIGURE_DEPENDS
  ${api}/k8s.io/api/*/*/generated.proto ${api}/k8s.io/kube-aggregator/pkg/apis/*/*/generated.proto)
set(embedded ${CMAKE_CURRENT_BINARY_DIR}/built_in_descriptors.cc)
# The list is a dependency, so that the descriptors are made again when files come or go.
file(CONFIGURE OUTPUT protos.txt CONTENT "${protos}")
add_custom_command(OUTPUT ${embedded}
  COMMAND ${CMAKE_COMMAND} -DPROTOC=$<TARGET_FILE:protobuf::protoc> -DAPI=${api} -DLIST=protos.txt
          -DOUTPUT=${embedded} -P ${CMAKE_CURRENT_SOURCE_DIR}/embed_descriptors.cmake
  DEPENDS ${protos} ${CMAKE_CURRENT_BINARY_DIR}/protos.txt embed_descriptors.cmake
  COMMENT "Embedding Kubernetes' descriptors")
target_sources(stele_values PRIVATE ${embedded})
