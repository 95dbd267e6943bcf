// Parses `.env` and the files of `env_file`.
#pragma once

#include <string>
#include <string_view>

#include "src/base/text/report.h"
#include "src/base/text/strings.h"

namespace stele::text {

enum class EnvFormat {
  kCompose,  // with quotes, escapes, comments after values, and substitution
  kRaw,      // a value is the rest of its line
  kLiteral,  // as kCompose, but nothing is expanded: `${` is an error, and so is a bare name
};

// Adds the variables in `content` to `values`. Substitution looks in `outer` first and then in
// `values`. Messages never show a value, because these files hold secrets.
void ParseEnvFile(std::string_view content, const std::string& file, EnvFormat format,
                  const StringMap& outer, StringMap& values, Report& report);

}  // namespace stele::text
