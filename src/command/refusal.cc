#include "src/command/refusal.h"

#include "absl/strings/match.h"
#include "src/command/grants.h"

namespace stele::cli {
namespace {

constexpr char kNeedsRoot[] = "this needs a user with the root role";

}  // namespace

bool IsRefusal(const std::string& message) {
  return absl::StrContains(message, DeniedError().message()) ||
         absl::StrContains(message, kGrantAdviceStart) || absl::StrContains(message, kNeedsRoot);
}

std::string CompleteRefusal(const std::string& message) {
  // Another line explains the refusal already, or the command has said what it needs.
  const bool is_explained = absl::StrContains(message, '\n') || message.ends_with(kNeedsRoot);
  return is_explained ? message : message + "\nThis command needs a user with the root role.";
}

}  // namespace stele::cli
