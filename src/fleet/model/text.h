// Values as people type and read them, in the notation of Docker and Compose.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/base/text/printable.h"
#include "src/command/discovery/notation.h"
#include "src/fleet/model/job.h"

namespace stele::fleet {

using text::IsUtf8;
using text::Printable;
using text::Quoted;

// `64m`, `1.5GB`, `512 MiB`, `1048576`. All units are powers of 1024.
absl::StatusOr<int64_t> ParseMemory(const std::string& text);
std::string MemoryText(int64_t bytes);

// `0.2`, `2`; in thousandths of a CPU.
absl::StatusOr<int64_t> ParseCpus(const std::string& text);
std::string CpusText(int64_t millis);

// `8000`, `8080:8000`, `127.0.0.1:8080:8000/udp`, `[::1]::8000`, `9000-9002:8000-8002`.
absl::StatusOr<std::vector<Port>> ParsePorts(const std::string& text);

// `/host/path:/target`, `volume:/target:ro`.
absl::StatusOr<Mount> ParseMount(const std::string& text);

// `zone==a`, `node.labels.zone != a`, `node.hostname==h1`, `node.platform.arch==x86_64`.
absl::StatusOr<Constraint> ParseConstraint(const std::string& text);
// The left side of a constraint, as an attribute (see Constraint).
std::string AttributeNamed(const std::string& name);

// The lexically normal form of the path.
std::string WithoutTrailingSlash(const std::string& path);
bool IsAmong(const std::string& word, const Strings& words);

}  // namespace stele::fleet
