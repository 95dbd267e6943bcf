// Limits as people type them. Pure.
#pragma once

#include <optional>
#include <string>

namespace stele::quota {

struct AmountKind {
  bool is_bytes = false;  // takes `KB`, `MiB` and so on; otherwise `k` and `M`
  bool is_rate = false;   // takes `/s`, `/min` and `/h`, and gives a second's amount
};

// Never negative. `0`, `none` and `unlimited` give 0.
std::optional<double> ParseAmount(const std::string& text, AmountKind kind);

}  // namespace stele::quota
