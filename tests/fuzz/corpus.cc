#include "tests/fuzz/corpus.h"

#include <fstream>

#include "absl/strings/escaping.h"
#include "src/raft/check.h"
#include "tests/paths.h"

namespace stele::fuzz {

std::vector<CorpusInput> ReadCorpus(std::string_view target) {
  std::ifstream file(SourcePath() + "/tests/fuzz/corpus/" + std::string(target) + ".txt");
  std::vector<CorpusInput> inputs;
  std::string line;
  for (std::uint64_t number = 1; std::getline(file, line); ++number) {
    if (line.starts_with('#')) continue;
    inputs.push_back({number, {}});
    STELE_CHECK(absl::CUnescape(line, &inputs.back().bytes));
  }
  STELE_CHECK(!inputs.empty());
  return inputs;
}

char* WriteEscaped(char byte, char* text) {
  constexpr std::string_view kNamed = "\n\r\t\\";
  const auto code = static_cast<unsigned char>(byte);
  const bool is_plain = code >= ' ' && code < 0x7f && byte != '\\' && byte != '#';
  if (!is_plain) *text++ = '\\';
  if (const std::size_t name = kNamed.find(byte); name != std::string_view::npos) {
    *text++ = "nrt\\"[name];
  } else if (is_plain) {
    *text++ = byte;
  } else {
    for (const int shift : {6, 3, 0}) *text++ = static_cast<char>('0' + (code >> shift & 7));
  }
  return text;
}

}  // namespace stele::fuzz
