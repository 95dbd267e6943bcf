#include "src/stele/quota/amount.h"

#include <cmath>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"

namespace stele::quota {

std::optional<double> ParseAmount(const std::string& text, AmountKind kind) {
  constexpr double kAmountMax = 1e18;
  const std::string plain =
      absl::StrReplaceAll(absl::AsciiStrToLower(text), {{" ", ""}, {"_", ""}});
  if (plain == "none" || plain == "unlimited") return 0;
  absl::string_view rest = plain;
  double seconds = 1;
  if (const std::size_t slash = rest.find('/'); slash != absl::string_view::npos) {
    const std::map<absl::string_view, double> periods = {{"s", 1},    {"sec", 1},  {"m", 60},
                                                         {"min", 60}, {"h", 3600}, {"hour", 3600}};
    const auto period = periods.find(rest.substr(slash + 1));
    if (!kind.is_rate || period == periods.end()) return std::nullopt;
    seconds = period->second;
    rest = rest.substr(0, slash);
  }
  if (kind.is_bytes) absl::ConsumeSuffix(&rest, "b");
  const bool is_binary = kind.is_bytes && absl::ConsumeSuffix(&rest, "i");
  const std::size_t power = rest.empty() ? 0 : absl::string_view("kmgt").find(rest.back()) + 1;
  if (power > 0) rest.remove_suffix(1);
  double number = 0;
  if (rest.empty() || rest.find_first_not_of("0123456789.") != absl::string_view::npos ||
      !absl::SimpleAtod(rest, &number) || (is_binary && power == 0)) {
    return std::nullopt;
  }
  number *= std::pow(is_binary ? 1024.0 : 1000.0, static_cast<double>(power)) / seconds;
  // A fraction of one would become 0, which is no limit.
  if (number > kAmountMax || (!kind.is_rate && number > 0 && number < 1)) return std::nullopt;
  return number;
}

}  // namespace stele::quota
