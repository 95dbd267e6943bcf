// A command in a container, with its input and output. The engine turns the HTTP connection that
// starts it into a stream in both directions, which libcurl cannot follow.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/base/descriptor.h"
#include "src/fleet/engine/docker_engine.h"
#include "src/fleet/model/exec.h"

namespace stele::fleet {

// One thread may read while others write.
class ExecSession {
 public:
  // `docker` must outlive the session.
  static absl::StatusOr<std::shared_ptr<ExecSession>> Start(const DockerEngine& docker,
                                                            const ExecRequest& request);

  ExecSession(const DockerApi& api, std::string path, bool has_terminal);
  ExecSession(const ExecSession&) = delete;
  ExecSession& operator=(const ExecSession&) = delete;

  // Whole frames of output, or none within a second. No value after the end.
  std::optional<std::string> Read();
  // The last frame, for after the end.
  std::string Result() const;

  // Returns how much the command took within a few seconds.
  absl::StatusOr<size_t> Write(std::string_view bytes) const;
  void EndInput() const;
  void Resize(int64_t rows, int64_t columns) const;

 private:
  absl::Status Connect();
  // Whether the stream goes on.
  bool Receive(absl::Duration patience);

  const DockerApi& api_;
  const std::string path_;
  const bool has_terminal_;
  const Descriptor socket_;
  std::string received_;
};

}  // namespace stele::fleet
