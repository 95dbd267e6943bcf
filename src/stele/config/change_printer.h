// The one way in which commands show a change of a key, and the flags that control it.
#pragma once

#include <memory>
#include <string>

#include "src/command/runner.h"
#include "src/command/terminal.h"
#include "src/stele/config/diff_text.h"

namespace stele::history {

// --decode, --show-secrets, --no-values and --descriptors.
class ViewFlags {
 public:
  void Register(cli::FlagSet& flags);
  absl::StatusOr<values::ViewOptions> Options() const;

 private:
  std::string decode_ = "auto";
  bool shows_secrets_ = false;
  bool hides_values_ = false;
  std::string descriptors_;
};

// --descriptors, which $STELE_DESCRIPTORS stands in for.
void RegisterDescriptors(cli::FlagSet& flags, std::string* path);
// Null for the built-in schema.
absl::StatusOr<std::shared_ptr<const values::Schema>> LoadSchema(std::string path);

// "create", "change" or "delete".
const char* VerbOf(const client::KeyChange& change);

// Prints the diff, or only the key.
void PrintChange(const client::KeyChange& change, const DiffLabels& labels,
                 const values::ViewOptions& view);

}  // namespace stele::history
