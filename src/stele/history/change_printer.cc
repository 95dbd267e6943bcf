#include "src/stele/history/change_printer.h"

#include <cstddef>
#include <cstdlib>

#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/base/text/text_file.h"
#include "src/command/result.h"
#include "src/stele/history/paired_secrets.h"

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
  flags.AddSwitchOrValue(
      "decode", &decode_,
      "Show JSON and Kubernetes objects field by field, and mask secrets; auto: on a terminal");
  flags.Add("show-secrets", &shows_secrets_, "Do not mask passwords and Kubernetes Secrets");
  flags.Add("no-values", &hides_values_, "List the keys that change, and print no value at all");
  RegisterDescriptors(flags, &descriptors_);
}

absl::StatusOr<values::ViewOptions> ViewFlags::Options(PipedView piped) const {
  if (decode_ != "auto" && decode_ != "true" && decode_ != "false") {
    return cli::Failure(cli::kExitBadArguments, "--decode must be true, false or auto");
  }
  values::ViewOptions view = {.hides_values = hides_values_};
  view.decodes = decode_ == "true" ||
                 (decode_ == "auto" && (piped == PipedView::kDecoded || cli::OutputIsTerminal()));
  view.masks = !shows_secrets_ && (view.decodes || piped != PipedView::kStored);
  view.warns_of_secrets = !shows_secrets_ && !view.masks;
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

void WarnOfUnmaskedSecret(const mvccpb::KeyValue& kv, const values::ViewOptions& view) {
  static bool has_warned = false;
  if (has_warned || !view.warns_of_secrets || view.hides_values || kv.value().empty() ||
      !values::ViewOf(kv.key(), kv.value(), {.masks = true}).is_masked) {
    return;
  }
  has_warned = true;
  cli::Warn(absl::StrCat(text::Printable(kv.key()),
                         " seems to hold a secret, which this output does not mask; for a log, "
                         "give --decode or --no-values"));
}

void PrintChange(const client::Caller* caller, const client::KeyChange& change,
                 const DiffLabels& labels, values::ViewOptions& view) {
  if (view.hides_values) {
    return cli::Tell(absl::StrCat(VerbOf(change), " ", text::Printable(change.key()), "\n"));
  }
  NotePairedSecret(caller, change, view);
  const std::string diff = UnifiedDiff(change, labels, view);
  for (const auto& side : {&change.before, &change.after}) {
    if (*side) WarnOfUnmaskedSecret(**side, view);
  }
  const std::size_t hunks = diff.find('\n', diff.find('\n') + 1) + 1;
  cli::Tell(diff.substr(0, hunks), [](std::string_view /*line*/) { return cli::Colour::kBold; });
  cli::Tell(diff.substr(hunks), HunkColour);
}

}  // namespace stele::history
