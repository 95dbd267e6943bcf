// Mustache templates over keys and services (docs/formats.md lists the tags).
#pragma once

#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "src/stele/delivery/snapshot.h"
#include "src/stele/delivery/template_syntax.h"

namespace stele::delivery {

// Unlike in plain Mustache, nothing is escaped for HTML, and an unknown name is an error.
class Template {
 public:
  // Errors name `file` and the line.
  static absl::StatusOr<Template> Parse(const std::string& text, const std::string& file);

  const std::string& text() const { return text_; }
  bool uses_keys() const { return uses_keys_; }
  bool uses_services() const { return !services_.empty(); }
  // Those that its tags name, and "" if it may use any.
  const std::set<std::string>& services() const { return services_; }

  // Fails if a key that the template prints does not exist, or if the result has more than 64 MiB.
  // Values are never read as templates. {{config_id}} prints `config_id`.
  absl::StatusOr<std::string> Render(const Snapshot& snapshot,
                                     const std::string& config_id = "") const;

 private:
  Template(std::vector<Piece> pieces, std::string file)
      : pieces_(std::move(pieces)), file_(std::move(file)) {}

  std::vector<Piece> pieces_;
  std::string file_;
  std::string text_;
  bool uses_keys_ = false;
  std::set<std::string> services_;
};

}  // namespace stele::delivery
