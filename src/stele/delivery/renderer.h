// Brings files, and the program that reads them, in line with a snapshot.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "src/stele/delivery/output_file.h"
#include "src/stele/delivery/template.h"

namespace stele::delivery {

struct Target {
  Template source;
  OutputFile file;
};

inline constexpr char kHiddenOutput[] =
    "its output may have values, so only --show-secrets logs it";

struct Hooks {
  // Each runs in turn, up to the first failure.
  text::Strings checks;
  text::Strings reloads;
  absl::Duration timeout = absl::Seconds(30);
  bool shows_output = false;  // in errors; it may quote the files
};

// Whether a delivery has failed at its check, so that the files are as they were.
bool IsCheckFailure(const absl::Status& status);

class Renderer {
 public:
  Renderer(std::vector<Target> targets, Hooks hooks)
      : targets_(std::move(targets)), hooks_(std::move(hooks)) {}

  // What {{config_id}} prints. It changes with the templates, the revisions of the keys and the
  // instances of the services. No value of a key goes into it, so it may be published.
  std::string ConfigIdOf(const Snapshot& snapshot) const;
  // Fails if any template does.
  absl::StatusOr<text::Strings> Render(const Snapshot& snapshot) const;
  // May be repeated after a failure.
  absl::Status Deliver(const Snapshot& snapshot);
  // Takes one template for each target, and returns the former ones.
  std::vector<Template> Exchange(std::vector<Template> templates);
  // Whether a symbolic link now leads to another file than at the last delivery.
  bool HasMoved() const;
  bool shows_output() const { return hooks_.shows_output; }

 private:
  absl::Status RunHooks(const std::string& flag, const text::Strings& commands,
                        const text::Strings& files) const;
  absl::Status Write(const text::Strings& contents, std::int64_t revision) const;
  absl::Status MarkReloadDue() const;
  absl::Status RestorePrevious() const;
  text::Strings Paths() const;
  absl::Status Reload() const;

  std::vector<Target> targets_;
  const Hooks hooks_;
};

}  // namespace stele::delivery
