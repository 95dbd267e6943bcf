// The Lua expressions of a template. They reach no file and no program, and their memory and their
// number of steps are bounded.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "src/base/text/json_fields.h"

struct lua_State;

namespace stele::delivery {

// For one rendering.
class Expressions {
 public:
  // The value of a variable; null if there is no such variable.
  using Lookup = std::function<const text::Json*(const std::string& name)>;

  explicit Expressions(Lookup lookup);
  Expressions(const Expressions&) = delete;
  Expressions& operator=(const Expressions&) = delete;
  ~Expressions();

  // For large variables, which are then converted only once.
  absl::Status Define(const char* name, const text::Json& value);
  absl::Status CheckSyntax(const std::string& expression);
  // nil is null. Strings may have any bytes.
  absl::StatusOr<text::Json> Evaluate(const std::string& expression);

 private:
  static Expressions& Of(lua_State* state);
  void Open();
  // Runs `work` so that Lua's errors are returned.
  absl::Status Protected(std::function<void()> work);
  void PushFunction(const std::string& expression);

  const Lookup lookup_;
  std::size_t bytes_ = 0;
  int steps_ = 0;  // in units of the hook's interval
  std::map<std::string, int> functions_;
  lua_State* state_ = nullptr;
};

}  // namespace stele::delivery
