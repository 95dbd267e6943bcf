// What `stele fleet exec` and an agent say to each other.
//
// POST /v1/exec has an ExecRequest. Its response is a series of frames: a byte for the kind, three
// zeros, the length in four bytes, and the data. POST /v1/exec/input has bytes for the command, and
// answers how many of them it took; its parameter `end` closes the input, and `rows` and `columns`
// resize the terminal. Both carry the secret of a ticket (log_ticket.h), whose value is the SHA-256
// of the request and which the agent deletes when it starts the command.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

inline constexpr size_t kMaxExecBody = 256 << 10;

struct ExecRequest {
  std::string job = {};
  std::string instance = {};
  Strings command = {};
  std::string user = {};
  bool has_input = false;
  bool has_terminal = false;
};

std::string Encode(const ExecRequest& request);
absl::StatusOr<ExecRequest> DecodeExecRequest(std::string_view text);

// The first two are the engine's own.
enum class FrameKind : char {
  kOutput = 1,
  kErrors = 2,
  kFailure = 3,
  kExitCode = 4,
  kStarted = 5,
  kProgress = 6
};

std::string Frame(FrameKind kind, std::string_view data);
// Takes the first frame from `bytes`, if it is whole.
std::optional<std::pair<FrameKind, std::string>> TakeFrame(std::string& bytes);

}  // namespace stele::fleet
