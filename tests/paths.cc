#include "tests/paths.h"

namespace stele {

std::string SourcePath(std::string_view rest) { return std::string(STELE_SOURCE_DIR).append(rest); }

std::string ProgramPath(std::string_view name) {
  return std::string(STELE_BIN_DIR "/").append(name);
}

}  // namespace stele
