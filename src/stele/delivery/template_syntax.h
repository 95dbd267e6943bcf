// A Mustache template as a list of pieces, without its standalone lines. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"

namespace stele::delivery {

struct Piece {
  enum class Kind : std::uint8_t { kText, kValue, kSection, kInverted, kSilent };

  Kind kind = Kind::kText;
  int line = 0;
  std::string text = {};      // or the first word of a tag, such as `key`
  std::string argument = {};  // the rest of the tag
  std::size_t end = 0;        // of a section: the index behind its content
};

// Errors name `file` and the line.
absl::StatusOr<std::vector<Piece>> ParsePieces(const std::string& text, const std::string& file);

absl::Status TemplateError(const std::string& file, int line, const std::string& message);

}  // namespace stele::delivery
