// `.env` and the files of `env_file`.
#include <string>

#include "src/fleet/compose/variables.h"
#include "src/raft/check.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::fleet::compose {
namespace {

// In double quotes, with the escapes that Compose documents.
std::string DoubleQuoted(const std::string& value) {
  std::string quoted = "\"";
  for (const char c : value) {
    if (c == '"' || c == '\\' || c == '$') quoted += '\\';
    quoted += c;
  }
  return quoted + "\"";
}

void Run(std::string_view input) {
  const StringMap outer = {{"A", "1"}, {"B", ""}};
  for (const EnvFormat format : {EnvFormat::kCompose, EnvFormat::kRaw}) {
    StringMap values;
    Report report;
    ParseEnvFile(input, ".env", format, outer, values, report);
    if (!report.status().ok()) continue;
    std::string written;
    for (const auto& [name, value] : values) {
      written += "export " + name + "=" + DoubleQuoted(value) + "\n";
    }
    StringMap again;
    ParseEnvFile(written, ".env", EnvFormat::kCompose, outer, again, report);
    STELE_CHECK(report.status().ok() && again == values);
  }
}

const fuzz::Registration kTarget("env_file", Run);

}  // namespace
}  // namespace stele::fleet::compose
