// The documents of a Spring Boot file, which `---` separates and profiles switch on. Pure.
#pragma once

#include <string>
#include <vector>

#include "src/base/text/report.h"
#include "src/base/text/yaml_tree.h"

namespace stele::history {

// Where the next index such as `[0]` starts, or npos.
std::size_t FindListIndex(const std::string& name, std::size_t from = 0);

// The documents that apply, in order, without their conditions and without what a later one
// overrides. REQUIRES: `profiles` is not empty
std::vector<text::Node> ActiveDocuments(std::vector<text::Node> documents,
                                        const text::Strings& profiles, const std::string& file,
                                        text::Report* report);

}  // namespace stele::history
