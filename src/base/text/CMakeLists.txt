# Text as people type and read it, for all programs.
stele_library(stele_text
  SOURCES byte_size.cc columns.cc nearest.cc printable.cc time_text.cc utf8.cc
  LIBS absl::status absl::statusor absl::strings absl::str_format absl::time fmt::fmt)

stele_library(stele_json_fields
  SOURCES json_fields.cc
  LIBS absl::time nlohmann_json::nlohmann_json)
stele_optimize(1 COLD stele_text stele_json_fields)

stele_library(stele_text_files
  SOURCES env_file.cc report.cc substitution.cc text_file.cc yaml_input.cc yaml_pitfalls.cc
          yaml_tree.cc properties_file.cc
  LIBS stele_text yaml-cpp nlohmann_json::nlohmann_json)
stele_optimize(1 COLD stele_text_files)

# Only the headers of toml++ are used, because Debian has no archive of it for the static programs.
find_path(TOML_INCLUDE_DIR toml++/toml.h REQUIRED)
stele_library(stele_section_files
  SOURCES ini_dialect.cc ini_file.cc json_file.cc toml_file.cc toml_spaces.cc
  LIBS stele_text_files)
target_include_directories(stele_section_files SYSTEM PRIVATE ${TOML_INCLUDE_DIR})
stele_optimize(0 stele_section_files)
