#include "src/base/text/yaml_input.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"

namespace stele::text {
namespace {

constexpr std::size_t kScalarPunctuationMax = std::size_t{3} << 19U;
// With room for the key and the neighbours of such a scalar.
constexpr std::size_t kLookaheadMax = kScalarPunctuationMax + (std::size_t{64} << 10U);
constexpr std::size_t kChunkBytes = 4096;

// Of two tokens in a row, at least one has such a character.
std::size_t CountPunctuation(std::string_view text) {
  return static_cast<std::size_t>(std::ranges::count_if(text, [](unsigned char c) {
    return absl::ascii_ispunct(c) && c != '+' && c != '/' && c != '=' && c != '\\';
  }));
}

}  // namespace

YamlInput::YamlInput(std::string text) : text_(std::move(text)) {
  setg(text_.data(), text_.data(), text_.data());
}

YamlInput::int_type YamlInput::underflow() {
  const std::string_view chunk =
      std::string_view(text_).substr(static_cast<std::size_t>(gptr() - eback()), kChunkBytes);
  lookahead_ += CountPunctuation(chunk);
  if (lookahead_ > kLookaheadMax) is_cut_ = true;
  if (chunk.empty() || is_cut_) return traits_type::eof();
  setg(eback(), gptr(), gptr() + chunk.size());
  return traits_type::to_int_type(chunk.front());
}

bool FitsYamlLookahead(std::string_view scalar) {
  return scalar.size() <= kScalarPunctuationMax ||
         CountPunctuation(scalar) <= kScalarPunctuationMax;
}

}  // namespace stele::text
