// Reads the files of a project with its variables substituted.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/fleet/model/job.h"
#include "src/text/env_file.h"
#include "src/text/report.h"
#include "src/text/substitution.h"
#include "src/text/text_file.h"
#include "src/text/yaml_tree.h"

namespace stele::fleet::compose {

using text::EnvFormat;
using text::Location;
using text::Node;
using text::ParseEnvFile;
using text::ReadTextFile;
using text::Report;
using text::Substitute;

// text::ParseYaml, with these variables.
std::optional<std::vector<Node>> ParseYaml(const std::string& text, const std::string& file,
                                           const StringMap& variables, Report& report);

}  // namespace stele::fleet::compose
