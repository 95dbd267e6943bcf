#include "src/server/gateway/gateway_paths.h"

#include <gtest/gtest.h>

#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "tests/paths.h"

namespace stele::server {
namespace {

// The table of the wire: service, method, request, response, paths.
TEST(GatewayPathsTest, EveryPathOfTheWireIsThereAndNoOther) {
  std::map<std::string, std::string> expected;
  std::ifstream table(SourcePath("/tests/conformance/data/services.tsv"));
  std::string line;
  std::getline(table, line);
  while (std::getline(table, line)) {
    const std::vector<std::string> cells = absl::StrSplit(line, '\t');
    ASSERT_EQ(cells.size(), 5U) << line;
    for (const absl::string_view path : absl::StrSplit(cells[4], ' ', absl::SkipEmpty())) {
      expected[std::string(path)] = absl::StrCat(cells[0], ".", cells[1]);
    }
  }
  std::map<std::string, std::string> actual;
  for (const GatewayPath& path : GatewayPaths()) {
    EXPECT_TRUE(actual.emplace(path.http, path.method).second) << path.http;
  }
  EXPECT_GT(actual.size(), 40U);
  EXPECT_EQ(actual, expected);
}

}  // namespace
}  // namespace stele::server
