#include "src/stele/delivery/template_syntax.h"

#include <algorithm>
#include <kainjow/mustache.hpp>
#include <span>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"

namespace stele::delivery {
namespace {

namespace mustache = kainjow::mustache;
using Component = mustache::component<std::string>;

// The library recurses into sections.
bool IsNestedTooDeeply(const std::string& text) {
  constexpr int kDepthMax = 64;
  int depth = 0;
  for (std::size_t at = text.find("{{"); at != std::string::npos && depth <= kDepthMax;
       at = text.find("{{", at + 2)) {
    const char mark = text[std::min(text.find_first_not_of(' ', at + 2), text.size())];
    if (mark == '#' || mark == '^') ++depth;
    if (mark == '/') --depth;
  }
  return depth > kDepthMax;
}

Piece PieceOf(const Component& component, int line) {
  using enum mustache::tag_type;
  const mustache::tag_type type = component.tag.type;
  if (component.is_text()) return {Piece::Kind::kText, line, component.text};
  if (type == comment || type == set_delimiter) return {Piece::Kind::kSilent, line};
  const std::string name = (type == partial ? ">" : "") + component.tag.name;
  Piece piece = {Piece::Kind::kValue, line, name.substr(0, name.find_first_of(" \t\r\n"))};
  piece.argument = std::string(absl::StripAsciiWhitespace(name.substr(piece.text.size())));
  if (type == section_begin) piece.kind = Piece::Kind::kSection;
  if (type == section_begin_inverted) piece.kind = Piece::Kind::kInverted;
  return piece;
}

struct Flattening {
  // Positions only grow.
  int LineAt(std::size_t position) {
    for (; counted < std::min(position, text.size()); ++counted) {
      line += text[counted] == '\n' ? 1 : 0;
    }
    return line;
  }

  absl::Status Add(const Component& parent) {
    for (const Component& child : parent.children) {
      if (child.tag.is_section_end()) continue;
      const std::size_t index = pieces.size();
      const Piece piece = pieces.emplace_back(PieceOf(child, LineAt(child.position)));
      if (!child.tag.is_section_begin()) continue;
      if (!IsClosed(child, piece)) {
        return TemplateError(file, piece.line,
                             absl::StrCat("Unclosed section ", text::Quoted(child.tag.name),
                                          "; a section ends with the same words as it begins"));
      }
      STELE_TRY(Add(child));
      pieces[index].end = pieces.size();
      pieces.push_back({Piece::Kind::kSilent});
    }
    return absl::OkStatus();
  }

  // The library removes the ends that it accepts. {{/lua}} need not repeat its expression.
  static bool IsClosed(const Component& section, const Piece& piece) {
    if (section.tag.section_text == nullptr) return false;
    if (section.children.empty() || !section.children.back().tag.is_section_end()) return true;
    const std::string& end = section.children.back().tag.name;
    return end == section.tag.name || (end == "lua" && piece.text == end);
  }

  const std::string& text;
  const std::string& file;
  std::vector<Piece> pieces = {};
  std::size_t counted = 0;
  int line = 1;
};

// The library makes a piece of each space and each line end.
void EmptyStandaloneLines(std::vector<Piece>& pieces) {
  const auto is_text = [](const Piece& piece) { return piece.kind == Piece::Kind::kText; };
  const auto prints = [&is_text](const Piece& piece) {
    return piece.kind == Piece::Kind::kValue ||
           (is_text(piece) && piece.text.find_first_not_of(" \t\r\n") != std::string::npos);
  };
  for (std::size_t first = 0, last = 0; last < pieces.size(); ++last) {
    if (last + 1 < pieces.size() && !pieces[last].text.ends_with('\n')) continue;
    const std::span<Piece> line(&pieces[first], last + 1 - first);
    first = last + 1;
    if (std::ranges::any_of(line, prints) || std::ranges::all_of(line, is_text)) continue;
    for (Piece& piece : line) {
      if (is_text(piece)) piece.text.clear();
    }
  }
}

}  // namespace

absl::Status TemplateError(const std::string& file, int line, const std::string& message) {
  return absl::InvalidArgumentError(absl::StrCat(file, ":", line, ": ", message));
}

absl::StatusOr<std::vector<Piece>> ParsePieces(const std::string& text, const std::string& file) {
  if (IsNestedTooDeeply(text)) {
    return absl::InvalidArgumentError(file +
                                      " has more than 64 open sections; close them with {{/...}}");
  }
  mustache::context<std::string> no_data;
  mustache::context_internal<std::string> context(no_data);
  Component root;
  std::string error;
  const mustache::parser<std::string> parser(text, context, root, error);
  Flattening flat = {text, file};
  // With this error the tree is complete, and Flattening judges its sections.
  if (!error.empty() && !error.starts_with("Unclosed section")) {
    // The messages end in "at OFFSET".
    const std::size_t at = error.rfind(" at ");
    std::size_t position = 0;
    const bool has_position =
        at != std::string::npos && absl::SimpleAtoi(error.substr(at + 4), &position);
    return TemplateError(file, flat.LineAt(has_position ? position : 0),
                         text::Printable(error.substr(0, at)));
  }
  STELE_TRY(flat.Add(root));
  EmptyStandaloneLines(flat.pieces);
  return std::move(flat.pieces);
}

}  // namespace stele::delivery
