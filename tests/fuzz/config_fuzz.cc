// The YAML file of --config-file.
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "src/raft/check.h"
#include "src/server/flags/config_file.h"
#include "src/server/flags/flag_value.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::server {
namespace {

void Run(std::string_view input) {
  std::vector<std::string> warnings;
  const auto flags = ParseConfig(std::string(input), "f.yml", &warnings);
  if (!flags.ok()) {
    STELE_CHECK(absl::IsFailedPrecondition(flags.status()));
    STELE_CHECK(absl::StartsWith(flags.status().message(), "f.yml:"));
    return;
  }
  for (const GivenFlag& flag : *flags) {
    const auto value = CanonicalValue(*flag.row, flag.value);
    STELE_CHECK(value.ok());
    const auto again = CanonicalValue(*flag.row, *value);
    STELE_CHECK(again.ok() && *again == *value);
  }
}

const fuzz::Registration kTarget("config", Run);

}  // namespace
}  // namespace stele::server
