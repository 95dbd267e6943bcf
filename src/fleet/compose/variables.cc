#include "src/fleet/compose/variables.h"

namespace stele::fleet::compose {

std::optional<std::vector<Node>> ParseYaml(const std::string& text, const std::string& file,
                                           const StringMap& variables, Report& report) {
  const text::Expansion expand = [&](const std::string& value, int line) {
    return Substitute(value, variables, {file, line}, report);
  };
  return text::ParseYaml(text, file, expand, report);
}

}  // namespace stele::fleet::compose
