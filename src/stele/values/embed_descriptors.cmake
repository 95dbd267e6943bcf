# cmake -DPROTOC=protoc -DAPI=directory -DLIST=protos.txt -DOUTPUT=file.cc -P embed_descriptors.cmake
# Writes the definition of BuiltInDescriptors (built_in_descriptors.h) for the listed .proto files.
file(READ ${LIST} protos)
set(bytes "")
if(protos)
  execute_process(
    COMMAND ${PROTOC} -I ${API} --include_imports --descriptor_set_out=${OUTPUT}.pb ${protos}
    RESULT_VARIABLE failed ERROR_VARIABLE errors)
  if(failed)
    message(FATAL_ERROR "protoc cannot read the Kubernetes API in ${API}:\n${errors}")
  endif()
  file(READ ${OUTPUT}.pb bytes HEX)
  string(REGEX REPLACE "(..)" "\\\\x\\1" bytes "${bytes}")
endif()
file(WRITE ${OUTPUT} "#include \"src/stele/values/built_in_descriptors.h\"

std::string_view stele::values::BuiltInDescriptors() {
  using namespace std::string_view_literals;
  return \"${bytes}\"sv;
}
")
