# Points in the history, differences and guarded changes.
stele_library(stele_config_plans
  SOURCES batches.cc change_plan.cc key_diff.cc last_changes.cc point.cc undo_plan.cc visible_keys.cc
  LIBS stele_command)
stele_optimize(1 COLD stele_config_plans)

# The commands that show, compare, undo and edit configuration.
find_path(DTL_INCLUDE_DIR dtl/dtl.hpp REQUIRED)
# dtl 1.19 assigns to a member in a const function. Stele does not call it, but current compilers
# reject the header, so the build uses a copy without that `const`.
file(GLOB headers RELATIVE ${DTL_INCLUDE_DIR} ${DTL_INCLUDE_DIR}/dtl/*.hpp)
foreach(header ${headers})
  file(READ ${DTL_INCLUDE_DIR}/${header} text)
  string(REPLACE "enableTrivial () const" "enableTrivial ()" text "${text}")
  file(CONFIGURE OUTPUT ${STELE_GEN_DIR}/${header} CONTENT "@text@" @ONLY)
endforeach()
stele_library(stele_config_commands
  SOURCES change_printer.cc command_parts.cc diff_text.cc edit_command.cc file_commands.cc
          history_commands.cc key_directory.cc key_file.cc key_file_text.cc key_source.cc list_changes.cc
          partial_history.cc plan_review.cc spring_profiles.cc undo_command.cc
  LIBS stele_config_plans stele_section_files stele_values)
target_include_directories(stele_config_commands SYSTEM PRIVATE ${STELE_GEN_DIR})
stele_optimize(0 stele_config_commands)
