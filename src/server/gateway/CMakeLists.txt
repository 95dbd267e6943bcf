# The JSON gateway: HTTP with JSON in front of the method table.
stele_library(stele_gateway
  SOURCES
    gateway_paths.cc json_call.cc json_errors.cc json_gateway.cc json_splitter.cc json_transcoder.cc
    ordered_conversion.cc json_leniency.cc
  LIBS stele_front stele_proto absl::cord absl::flat_hash_map absl::status absl::statusor absl::strings absl::time
       nlohmann_json::nlohmann_json)
stele_unity_group(json_transcoder.cc)
