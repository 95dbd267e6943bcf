// One decoder under bytes that anybody may have sent. A target is a function of its input: it may
// answer what it likes, but not crash, and what it checks (STELE_CHECK) must hold.
//
// libFuzzer runs a program with one target (libfuzzer_entry.cc); replay_test.cc runs the committed
// inputs of all of them in every build. docs/testing/simulation.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"

namespace stele::fuzz {

using Run = void (*)(std::string_view input);

struct Target {
  std::string_view name;  // of its corpus, too
  Run run = nullptr;
};

// Those linked into this program.
std::vector<Target>& Targets();

struct Registration {
  Registration(std::string_view name, Run run) noexcept { Targets().push_back({name, run}); }
};

// Reads an input from the front: first what decides how the rest is used, then the rest. Behind its
// end there are zeros.
class Input {
 public:
  explicit Input(std::string_view bytes) : rest_(bytes) {}

  std::uint8_t TakeByte();
  std::uint16_t TakeShort();
  // At most `size` bytes.
  std::string_view Take(std::size_t size);
  // A byte with the length, and so many bytes.
  std::string_view TakeCounted() { return Take(TakeByte()); }
  bool empty() const { return rest_.empty(); }
  std::string_view rest() const { return rest_; }

 private:
  std::string_view rest_;
};

// Hands `bytes` over in pieces of two sizes in turn, which `cut` gives, and the rest after a few of
// them; a cut of 0 is all at once.
// Stops when `take` returns false.
void InPieces(std::string_view bytes, std::uint8_t cut,
              absl::FunctionRef<bool(std::string_view)> take);

}  // namespace stele::fuzz
