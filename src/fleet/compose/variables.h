// Reads the files of a project with its variables substituted.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/text/env_file.h"
#include "src/base/text/report.h"
#include "src/base/text/substitution.h"
#include "src/base/text/text_file.h"
#include "src/base/text/yaml_tree.h"
#include "src/fleet/model/job.h"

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
