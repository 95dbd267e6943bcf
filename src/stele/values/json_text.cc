#include "src/stele/values/json_text.h"

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace stele::values {
namespace {

constexpr std::string_view kJsonSpace = " \t\r\n";

// Removes the next token from valid JSON. Empty at the end.
std::string_view TakeToken(std::string_view& rest) {
  constexpr std::string_view kPunctuation = "{}[],:";
  rest.remove_prefix(std::min(rest.find_first_not_of(kJsonSpace), rest.size()));
  if (rest.empty()) return rest;
  std::size_t size = 1;
  if (rest[0] == '"') {
    while (rest[size] != '"') size += rest[size] == '\\' ? 2 : 1;
    ++size;
  } else if (kPunctuation.find(rest[0]) == std::string_view::npos) {
    size = rest.find_first_of(",]} \t\r\n");
  }
  const std::string_view token = rest.substr(0, size);
  rest.remove_prefix(token.size());
  return token;
}

bool Opens(std::string_view token) { return token == "{" || token == "["; }
bool Closes(std::string_view token) { return token == "}" || token == "]"; }

// The parser would also take a byte order mark, and would stop at a zero byte.
bool IsJsonContainer(std::string_view text) {
  const std::size_t first = text.find_first_not_of(kJsonSpace);
  if (first == std::string_view::npos || !Opens(text.substr(first, 1)) ||
      text.find('\0') != std::string_view::npos || !nlohmann::json::accept(text)) {
    return false;
  }
  std::size_t depth = 0;
  for (std::string_view token = TakeToken(text); !token.empty(); token = TakeToken(text)) {
    if (Opens(token) && ++depth > kNestingMax) return false;
    if (Closes(token)) --depth;
  }
  return true;
}

std::string Unquoted(std::string_view token) {
  if (token.find('\\') != std::string_view::npos) {
    return nlohmann::json::parse(token).get<std::string>();
  }
  return std::string(token.substr(1, token.size() - 2));
}

Tree TakeTree(std::string_view token, std::string_view& rest) {
  if (token[0] == '"') return {.kind = Tree::Kind::kString, .text = Unquoted(token)};
  if (!Opens(token)) return {.kind = Tree::Kind::kLiteral, .text = std::string(token)};
  Tree tree{.kind = token == "{" ? Tree::Kind::kMap : Tree::Kind::kList};
  for (token = TakeToken(rest); !Closes(token); token = TakeToken(rest)) {
    if (token == ",") continue;
    std::string name;
    if (tree.kind == Tree::Kind::kMap) {
      name = Unquoted(token);
      TakeToken(rest);
      token = TakeToken(rest);
    }
    tree.children.emplace_back(TakeTree(token, rest)).name = std::move(name);
  }
  return tree;
}

// A comma is not compared, so that a new last field does not change the line before it.
void AddJsonLines(const Tree& tree, const std::string& indent, const std::string& label,
                  const char* comma, Lines* lines) {
  const auto add = [&](const std::string& line, const char* end) {
    lines->push_back({absl::StrCat(indent, line, end, "\n"), indent + line + tree.unmasked});
  };
  if (tree.is_scalar()) {
    return add(label + (tree.kind == Tree::Kind::kString ? JsonString(tree.text) : tree.text),
               comma);
  }
  const bool is_map = tree.kind == Tree::Kind::kMap;
  if (tree.children.empty()) return add(label + (is_map ? "{}" : "[]"), comma);
  add(label + (is_map ? "{" : "["), "");
  for (const Tree& child : tree.children) {
    AddJsonLines(child, indent + "  ", is_map ? JsonString(child.name) + ": " : "",
                 &child == &tree.children.back() ? "" : ",", lines);
  }
  add(is_map ? "}" : "]", comma);
}

bool IsOneLineOfJson(std::string_view value) {
  return value.find('\n') >= value.find_last_not_of(kJsonSpace) && IsJsonContainer(value);
}

// The white space in JSON on one line, as it is around the first token of each kind.
struct JsonSpacing {
  std::string comma;
  std::string colon;
  std::string inside_braces;
  std::string inside_brackets;
};

JsonSpacing SpacingOf(std::string_view rest) {
  std::optional<std::string> comma;
  std::optional<std::string> colon;
  std::optional<std::string> braces;
  std::optional<std::string> brackets;
  while (!rest.empty()) {
    const std::string before(rest.substr(0, rest.find_first_not_of(kJsonSpace)));
    const std::string_view token = TakeToken(rest);
    const std::string after(rest.substr(0, rest.find_first_not_of(kJsonSpace)));
    const bool is_empty = Closes(rest.substr(after.size(), 1));
    if (token == "," && !comma) comma = absl::StrCat(before, ",", after);
    if (token == ":" && !colon) colon = absl::StrCat(before, ":", after);
    if (token == "{" && !braces && !is_empty) braces = after;
    if (token == "[" && !brackets && !is_empty) brackets = after;
  }
  const bool is_spaced = colon.value_or(comma.value_or("")).ends_with(' ');
  return {comma.value_or(is_spaced ? ", " : ","), colon.value_or(is_spaced ? ": " : ":"),
          braces.value_or(""), brackets.value_or("")};
}

std::string OnOneLine(std::string_view rest, const JsonSpacing& spacing) {
  std::string line;
  std::string_view previous;
  for (std::string_view token = TakeToken(rest); !token.empty(); token = TakeToken(rest)) {
    if (Opens(previous) != Closes(token)) {
      const std::string_view bracket = Opens(previous) ? previous : token;
      line += bracket == "{" || bracket == "}" ? spacing.inside_braces : spacing.inside_brackets;
    }
    if (token == "," || token == ":") {
      line += token == "," ? spacing.comma : spacing.colon;
    } else {
      line += token;
    }
    previous = token;
  }
  return line;
}

absl::Status CheckJson(const std::string& text) {
  std::size_t read = std::min(text.find('\0'), text.size());
  try {
    const nlohmann::json parsed = nlohmann::json::parse(text);
    if (read == text.size()) return absl::OkStatus();
  } catch (const nlohmann::json::parse_error& error) {
    read = std::min(error.byte - 1, text.size());
  } catch (const nlohmann::json::exception&) {
    return absl::InvalidArgumentError("the value was JSON, and now has a number that is too large");
  }
  const std::string_view before = std::string_view(text).substr(0, read);
  return absl::InvalidArgumentError(absl::StrCat(
      "the value was JSON, and is now invalid at line ", 1 + std::ranges::count(before, '\n'),
      ", column ", before.size() - before.rfind('\n'),
      "; check the commas, quotes and brackets before it"));
}

}  // namespace

std::optional<Tree> ParseJson(std::string_view text) {
  if (!IsJsonContainer(text)) return std::nullopt;
  const std::string_view first = TakeToken(text);
  return TakeTree(first, text);
}

Lines JsonLines(const Tree& tree) {
  Lines lines;
  AddJsonLines(tree, "", "", "", &lines);
  return lines;
}

std::string JsonString(const std::string& text) {
  const auto is_plain = [](unsigned char c) {
    return c >= ' ' && c <= '~' && c != '"' && c != '\\';
  };
  if (std::ranges::all_of(text, is_plain)) return absl::StrCat("\"", text, "\"");
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// Works on tokens, so that the escapes in strings stay as they are.
std::string ForEditing(const std::string& value) {
  if (!IsOneLineOfJson(value)) return value;
  std::string text;
  std::string_view rest = value;
  std::string_view previous;
  std::size_t depth = 0;
  for (std::string_view token = TakeToken(rest); !token.empty(); token = TakeToken(rest)) {
    if (Closes(token)) --depth;
    if (previous == "," || Opens(previous) != Closes(token)) {
      text.append("\n").append(2 * depth, ' ');
    }
    text.append(token).append(token == ":" ? " " : "");
    if (Opens(token)) ++depth;
    previous = token;
  }
  return text + "\n";
}

absl::Status AfterEditing(const std::string& original, std::string* edited) {
  if (!IsJsonContainer(original)) return absl::OkStatus();
  constexpr std::string_view kByteOrderMark = "\xef\xbb\xbf";
  if (edited->starts_with(kByteOrderMark)) edited->erase(0, kByteOrderMark.size());
  if (absl::Status valid = CheckJson(*edited); !valid.ok()) return valid;
  if (!IsOneLineOfJson(original)) return absl::OkStatus();
  const JsonSpacing spacing = SpacingOf(original);
  const std::string line = OnOneLine(*edited, spacing);
  *edited = line == OnOneLine(original, spacing)
                ? original
                : absl::StrCat(original.substr(0, original.find_first_not_of(kJsonSpace)), line,
                               original.substr(original.find_last_not_of(kJsonSpace) + 1));
  return absl::OkStatus();
}

}  // namespace stele::values
