# `help`, `options`, `completion` and `version`, with the list of all commands and the lookup in it.
stele_library(stele_help
  SOURCES all_commands.cc candidates.cc command_lookup.cc completion.cc help.cc pasted_text.cc
          suggestion.cc typed_line.cc
  LIBS stele_cli stele_discovery)
stele_optimize(1 COLD stele_help)
