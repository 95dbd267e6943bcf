#include "src/base/text/env_file.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "src/base/text/substitution.h"

namespace stele::text {
namespace {

// Consumes a text and counts its lines.
class EnvText {
 public:
  explicit EnvText(std::string_view text) : rest_(text) {}

  bool at_end() const { return rest_.empty(); }
  int line() const { return line_; }
  char next() const { return rest_.empty() ? '\n' : rest_[0]; }

  std::string Take(size_t size) {
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(taken.size());
    line_ += static_cast<int>(std::ranges::count(taken, '\n'));
    return std::string(taken);
  }
  std::string TakeUntil(const char* stops) { return Take(rest_.find_first_of(stops)); }
  std::string TakeWhile(const char* characters) {
    return Take(rest_.find_first_not_of(characters));
  }

 private:
  std::string_view rest_;
  int line_ = 1;
};

bool IsEnvName(const std::string& name) {
  return !name.empty() && std::ranges::all_of(name, [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '_' || c == '.' || c == '-' || c == '[' || c == ']';
  });
}

// What a backslash and `c` stand for. Substitution may be still to come.
std::string Unescaped(char c, char quote, EnvFormat format) {
  if (c == quote) return {c};
  if (quote == '"') {
    if (c == 'n') return "\n";
    if (c == 'r') return "\r";
    if (c == 't') return "\t";
    if (c == '\\') return "\\";
    if (c == '$') return format == EnvFormat::kLiteral ? "$" : "$$";
  }
  return {'\\', c};
}

// None if the quote is not closed.
std::optional<std::string> TakeQuoted(EnvText& text, EnvFormat format) {
  const char quote = text.Take(1)[0];
  std::string value;
  while (!text.at_end()) {
    const char c = text.Take(1)[0];
    if (c == quote) return value;
    value +=
        c == '\\' && !text.at_end() ? Unescaped(text.Take(1)[0], quote, format) : std::string{c};
  }
  return std::nullopt;
}

std::string TakeEnvValue(EnvText& text, EnvFormat format, const StringMap& variables,
                         const Location& where, Report& report) {
  const auto expanded = [&](const std::string& written) {
    if (format != EnvFormat::kLiteral) return Substitute(written, variables, where, report);
    if (written.find("${") != std::string::npos) {
      report.Error(where, "${...} is not expanded; write the value, or put it in single quotes");
    }
    return written;
  };
  std::string value = text.TakeWhile(" \t");
  const char quote = text.next();
  if (quote != '"' && quote != '\'') {
    value += text.TakeUntil("\n");
    value = value.substr(0, std::min(value.find(" #"), value.find("\t#")));
    absl::StripAsciiWhitespace(&value);
    return expanded(value);
  }
  const std::optional<std::string> quoted = TakeQuoted(text, format);
  text.TakeWhile(" \t");
  if (!quoted) {
    report.Error(where, "the quote is not closed");
  } else if (text.next() != '\n' && text.next() != '#') {
    report.Error(where, "text follows the closing quote; write a quote inside a value as \\\"");
  }
  text.TakeUntil("\n");
  value = quoted.value_or("");
  return quote == '"' ? expanded(value) : value;
}

}  // namespace

void ParseEnvFile(std::string_view content, const std::string& file, EnvFormat format,
                  const StringMap& outer, StringMap& values, Report& report) {
  constexpr size_t kMaxBytes = 4 << 20;
  StringMap visible = outer;
  visible.insert(values.begin(), values.end());
  size_t bytes = 0;
  EnvText text(content);
  for (text.TakeWhile(" \t\n"); !text.at_end(); text.TakeWhile(" \t\n")) {
    const Location where = {file, text.line()};
    if (text.next() == '#') {
      text.TakeUntil("\n");
      continue;
    }
    std::string name = text.TakeUntil("=: \t\n");
    text.TakeWhile(" \t");
    if (name == "export" && text.next() != '=') {
      name = text.TakeUntil("=: \t\n");
      text.TakeWhile(" \t");
    }
    const bool has_value = text.next() == '=' || text.next() == ':';
    const bool is_bare =
        format != EnvFormat::kLiteral && (text.next() == '\n' || text.next() == '#');
    if (!IsEnvName(name) || (!has_value && !is_bare)) {
      report.Error(where, "expected NAME=VALUE, or a comment that starts with #");
      text.TakeUntil("\n");
    } else if (has_value) {
      text.Take(1);
      values[name] = format == EnvFormat::kRaw ? text.TakeUntil("\n")
                                               : TakeEnvValue(text, format, visible, where, report);
      if (!outer.contains(name)) visible[name] = values[name];
      bytes += values[name].size();
      if (bytes > kMaxBytes) return report.Error(where, "the values are larger than 4 MiB in all");
    } else if (outer.contains(name)) {
      values[name] = outer.at(name);
    }
  }
}

}  // namespace stele::text
