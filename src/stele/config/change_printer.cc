#include "src/stele/config/change_printer.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/base/text/text_file.h"
#include "src/command/result.h"
#include "src/command/terminal.h"

namespace stele::history {
namespace {

cli::Colour HunkColour(std::string_view line) {
  using enum cli::Colour;
  if (line.starts_with('-')) return kRed;
  if (line.starts_with('+')) return kGreen;
  return line.starts_with('@') ? kCyan : kNone;
}

}  // namespace

void ViewFlags::Register(cli::FlagSet& flags) {
  flags.AddSwitchOrValue("decode", &decode_,
                         "Show JSON and Kubernetes objects field by field; auto: on a terminal");
  flags.Add("show-secrets", &shows_secrets_,
            "Print values unmasked, also into a pipe, in CI and as JSON");
  flags.Add("no-values", &hides_values_, "Print only the keys, also on a terminal");
  RegisterDescriptors(flags, &descriptors_);
}

absl::StatusOr<values::ViewOptions> ViewFlags::Options() const {
  if (decode_ != "auto" && decode_ != "true" && decode_ != "false") {
    return cli::Failure(cli::kExitBadArguments, "--decode must be true, false or auto");
  }
  values::ViewOptions view = {
      .decodes = decode_ == "true" || (decode_ == "auto" && cli::OutputIsTerminal()),
      .masks = !shows_secrets_,
      .hides_values = hides_values_ || !cli::IsPersonLooking(shows_secrets_)};
  if (!view.decodes) return view;
  STELE_TRY_ASSIGN(const auto schema, LoadSchema(descriptors_));
  view.schema = schema;
  return view;
}

void RegisterDescriptors(cli::FlagSet& flags, std::string* path) {
  flags.Add("descriptors", path,
            "A protobuf descriptor set with the field names of Kubernetes' kinds");
}

absl::StatusOr<std::shared_ptr<const values::Schema>> LoadSchema(std::string path) {
  constexpr std::size_t kMebibytesMax = 16;
  // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets the environment
  if (const char* set = std::getenv("STELE_DESCRIPTORS"); path.empty() && set != nullptr) {
    path = set;
  }
  if (path.empty()) return std::shared_ptr<const values::Schema>();
  const absl::StatusOr<std::string> bytes = text::ReadBytes(path, kMebibytesMax);
  auto schema = bytes.ok() ? values::Schema::Parse(*bytes) : bytes.status();
  if (schema.ok()) return schema;
  return cli::Failure(cli::kExitInvalidInput,
                      absl::StrCat(text::Printable(path), " ", schema.status().message()));
}

const char* VerbOf(const client::KeyChange& change) {
  if (!change.before) return "create";
  return change.after ? "change" : "delete";
}

void PrintChange(const client::KeyChange& change, const DiffLabels& labels,
                 const values::ViewOptions& view) {
  if (view.hides_values) {
    return cli::Tell(absl::StrCat(VerbOf(change), " ", text::Printable(change.key()), "\n"));
  }
  const std::string diff = UnifiedDiff(change, labels, view);
  const std::size_t hunks = diff.find('\n', diff.find('\n') + 1) + 1;
  cli::Tell(diff.substr(0, hunks), [](std::string_view /*line*/) { return cli::Colour::kBold; });
  cli::Tell(diff.substr(hunks), HunkColour);
}

}  // namespace stele::history
