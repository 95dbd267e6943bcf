// Passes an error on to the caller unchanged. Debian 12's Abseil has no such macros. A check that
// adds context or cleans up is written out instead.
#pragma once

#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

// Returns the absl::Status of the expression from the current function, unless it is OK.
#define STELE_TRY(...)                           \
  do {                                           \
    absl::Status stele_status = (__VA_ARGS__);   \
    if (!stele_status.ok()) return stele_status; \
  } while (false)

// Moves the value of an absl::StatusOr into `target`, or returns its error from the current
// function. It expands to several statements, so a branch that has it needs braces.
//
//   STELE_TRY_ASSIGN(const std::string text, ReadFile(path));
#define STELE_TRY_ASSIGN(target, ...) \
  STELE_ASSIGN_THROUGH(STELE_RESULT_OF_LINE(__LINE__), target, __VA_ARGS__)

// NOLINTBEGIN(bugprone-macro-parentheses): `result` and `target` are declarations
#define STELE_ASSIGN_THROUGH(result, target, ...) \
  auto result = (__VA_ARGS__);                    \
  if (!result.ok()) return result.status();       \
  target = *std::move(result)
// NOLINTEND(bugprone-macro-parentheses)
#define STELE_RESULT_OF_LINE(line) STELE_PASTE_RESULT(line)
#define STELE_PASTE_RESULT(line) stele_result_##line
