#include "src/base/text/substitution.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/text/printable.h"

namespace stele::text {
namespace {

class Substitution {
 public:
  Substitution(std::string_view text, const StringMap& variables, const Location& where,
               Report& report)
      : rest_(text), variables_(variables), where_(where), report_(report) {}

  // Reads to the end of the text or, inside `${...}`, to the closing brace. A part that is not
  // `used`, such as the default of a variable that is set, is only checked for its syntax.
  std::string Expand(int depth, bool used) {
    constexpr int kMaxDepth = 32;
    constexpr size_t kMaxBytes = 256 << 10;
    if (depth > kMaxDepth) return Fail("variables are nested more than 32 deep");
    std::string result;
    int open_braces = 0;
    while (!rest_.empty() && !(depth > 0 && open_braces == 0 && rest_.starts_with('}'))) {
      if (Skip("$$")) {
        result += '$';
      } else if (Skip("${")) {
        result += Braced(depth, used);
      } else if (Skip("$")) {
        const std::string name = TakeName();
        result += name.empty() ? "$" : Plain(name, used, /*has_braces=*/false);
      } else {
        if (rest_[0] == '{') ++open_braces;
        if (rest_[0] == '}') --open_braces;
        result += rest_[0];
        rest_.remove_prefix(1);
      }
      if (result.size() > kMaxBytes) return Fail("a value is larger than 256 KiB");
    }
    return result;
  }

 private:
  bool Skip(std::string_view prefix) {
    if (!rest_.starts_with(prefix)) return false;
    rest_.remove_prefix(prefix.size());
    return true;
  }

  std::string TakeName() {
    std::string name;
    for (const char c : rest_) {
      const auto byte = static_cast<unsigned char>(c);
      if (c != '_' && !(name.empty() ? absl::ascii_isalpha(byte) : absl::ascii_isalnum(byte))) {
        break;
      }
      name += c;
    }
    rest_.remove_prefix(name.size());
    return name;
  }

  std::string Plain(const std::string& name, bool used, bool has_braces) {
    if (!used) return "";
    auto found = variables_.find(name);
    if (found == variables_.end()) found = variables_.find(kUnsetVariables);
    if (found != variables_.end()) return found->second;
    // What follows a bare $ may be the rest of a password.
    report_.Error(
        where_, has_braces
                    ? absl::StrCat("variable ", Quoted(name),
                                   " is not set; set it in the environment or in .env, or write ${",
                                   name, ":-} if it may be empty")
                    : "a $NAME names a variable that is not set; set it, write ${NAME:-} if it may "
                      "be empty, or write $$ for a literal $");
    return "";
  }

  std::string Braced(int depth, bool used) {
    const std::string name = TakeName();
    if (!name.empty() && Skip("}")) return Plain(name, used, /*has_braces=*/true);
    const bool empty_is_unset = Skip(":");
    const char operation = rest_.empty() ? '\0' : rest_[0];
    if (name.empty() || !(Skip("-") || Skip("+") || Skip("?"))) {
      return Fail("invalid substitution; write ${NAME}, ${NAME:-default}, or $$ for a literal $");
    }
    const auto found = variables_.find(name);
    const bool is_set = found != variables_.end() && !(empty_is_unset && found->second.empty());
    std::string word = Expand(depth + 1, used && is_set == (operation == '+'));
    if (!Skip("}")) return Fail("a ${ is not closed; add }, or write $$ for a literal $");
    if (!used) return "";
    if (operation == '+') return is_set ? word : "";
    if (is_set) return found->second;
    if (operation == '-') return word;
    report_.Error(where_,
                  absl::StrCat("variable ", Quoted(name), " is required: ",
                               word.empty() ? "set it in the environment or in .env" : word));
    return "";
  }

  std::string Fail(const std::string& message) {
    if (!failed_) report_.Error(where_, message);
    failed_ = true;
    rest_ = {};
    return "";
  }

  std::string_view rest_;
  const StringMap& variables_;
  const Location& where_;
  Report& report_;
  bool failed_ = false;
};

}  // namespace

std::string Substitute(std::string_view text, const StringMap& variables, const Location& where,
                       Report& report) {
  return Substitution(text, variables, where, report).Expand(0, true);
}

}  // namespace stele::text
