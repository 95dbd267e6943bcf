// stele edit.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "src/base/status_macros.h"
#include "src/command/child_program.h"
#include "src/command/confirm.h"
#include "src/command/result.h"
#include "src/stele/config/command_parts.h"
#include "src/stele/config/commands.h"
#include "src/stele/config/plan_review.h"
#include "src/stele/values/json_text.h"
#include "src/stele/values/kubernetes.h"

namespace stele::history {
namespace {

namespace fs = std::filesystem;

std::string EditorCommand() {
  for (const char* name : {"VISUAL", "EDITOR"}) {
    const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): nothing sets it
    if (value != nullptr && *value != '\0') return value;
  }
  return "vi";
}

// In a directory that only the user can read. Keeps the key's extension, for syntax colours.
absl::StatusOr<fs::path> WriteDraft(const std::string& key, const std::string& value,
                                    bool is_json) {
  std::error_code error;
  std::string directory = (fs::temp_directory_path(error) / "stele-edit-XXXXXX").string();
  const absl::Status failure = absl::UnknownError(
      "cannot write a temporary file; set TMPDIR to a directory with free space");
  if (error || ::mkdtemp(directory.data()) == nullptr) return failure;
  constexpr std::size_t kExtensionBytesMax = 8;
  const std::string extension = key.substr(key.rfind('.') + 1);
  const bool has_extension = extension.size() < std::min(key.size(), kExtensionBytesMax) &&
                             std::ranges::all_of(extension, absl::ascii_isalnum);
  const std::string suffix = has_extension ? "." + extension : is_json ? ".json" : "";
  const fs::path path = fs::path(directory) / ("value" + suffix);
  std::ofstream file(path, std::ios::binary);
  file << value;
  file.close();
  if (file) return path;
  fs::remove_all(directory, error);
  return failure;
}

// Returns what the user has saved. Aborted: the editor has failed after it saved a change.
absl::StatusOr<std::string> RunEditor(const fs::path& draft, const std::string& original) {
  // The path is an argument of the shell, and never part of its command.
  const absl::StatusOr<cli::ChildProgram> editor =
      cli::ChildProgram::Start({"sh", "-c", EditorCommand() + " \"$1\"", "sh", draft.string()}, {});
  const absl::Status ended = editor.ok() ? editor->Wait() : editor.status();
  std::ifstream file(draft, std::ios::binary);
  std::string value{std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
  if (!ended.ok()) {
    const std::string failure =
        absl::StrCat("nothing was changed: the editor failed (", ended.message(), ")");
    if (!file || value == original) return absl::CancelledError(failure + "; check $EDITOR");
    return absl::AbortedError(failure);
  }
  if (!file) return absl::CancelledError("nothing was changed: the editor has removed the file");
  // Most editors end the last line.
  if (value.ends_with('\n') && !original.ends_with('\n')) {
    value.pop_back();
    if (value.ends_with('\r') && !original.ends_with('\r')) value.pop_back();
  }
  return value;
}

// RunEditor for a draft from values::ForEditing. Aborted also if valid JSON has become invalid, and
// the user does not correct it.
absl::StatusOr<std::string> RunEditorAndCheck(const fs::path& draft, const std::string& original) {
  while (true) {
    absl::StatusOr<std::string> value = RunEditor(draft, values::ForEditing(original));
    if (!value.ok()) return value;
    const absl::Status valid = values::AfterEditing(original, &*value);
    if (valid.ok()) return value;
    if (!cli::HasTerminal() || !cli::IsAnsweredWithYes(absl::StrCat("Not saved: ", valid.message(),
                                                                    ".\nEdit it again?"))) {
      return absl::AbortedError(absl::StrCat("nothing was changed: ", valid.message(),
                                             ", or add --decode=false to save any text"));
    }
  }
}

class EditCommand {
 public:
  void Register(cli::FlagSet& flags) {
    RegisterMessage(flags, &message_);
    view_.Register(flags);
  }

  absl::Status Run(cli::Session& /*session*/, const client::Caller& caller,
                   const Arguments& arguments) const {
    if (arguments.size() != 1 || arguments[0].empty()) {
      return cli::Failure(cli::kExitBadArguments, "name one key");
    }
    STELE_TRY(CheckMessage(message_));
    STELE_TRY_ASSIGN(const values::ViewOptions view, view_.Options());
    const std::string& key = arguments[0];
    client::ChangePlan plan;
    plan.message = message_;
    plan.range = client::KeyRange::One(key);
    client::RangeReader reader(caller, plan.range, 0);
    client::KeyChange change;
    if (const mvccpb::KeyValue* kv = reader.Peek()) change.before = *kv;
    if (!reader.status().ok()) {
      return cli::WithGrantAdvice(reader.status(),
                                  {{cli::KeyGrant::Access::kReadWrite, plan.range}});
    }
    plan.revision = reader.revision();
    plan.key_count = reader.key_count();
    const std::string original = change.before ? change.before->value() : "";
    if (view.decodes && values::HasKubernetesMagic(original)) {
      return absl::FailedPreconditionError(
          "the value is a Kubernetes object in protobuf, which an editor would damage; use "
          "`kubectl edit`");
    }
    const bool is_json = view.decodes && values::ParseJson(original).has_value();
    STELE_TRY_ASSIGN(const fs::path draft,
                     WriteDraft(key, is_json ? values::ForEditing(original) : original, is_json));

    const absl::StatusOr<std::string> value =
        is_json ? RunEditorAndCheck(draft, original) : RunEditor(draft, original);
    absl::Status status = value.status();
    if (value.ok() && *value == original) {
      cli::PrintResult("Nothing to change.\n", PlanJson(plan, {}));
    } else if (value.ok()) {
      change.after = change.before.value_or(mvccpb::KeyValue());
      change.after->set_key(key);
      change.after->set_value(*value);
      plan.changes = {change};
      status = Save(caller, plan, view);
    }
    if (value.ok() ? !status.ok() : absl::IsAborted(status)) {
      std::string message(status.message());
      message.insert(std::min(message.find('\n'), message.size()),
                     "; your version is in " + draft.string());
      return absl::UnknownError(message);
    }
    std::error_code ignored;
    fs::remove_all(draft.parent_path(), ignored);
    return status;
  }

 private:
  static absl::Status Save(const client::Caller& caller, const client::ChangePlan& plan,
                           const values::ViewOptions& view) {
    const absl::StatusOr<std::int64_t> revision = client::CommitPlan(caller, plan);
    const std::string read_at = absl::StrCat("revision ", plan.revision);
    if (revision.ok()) {
      PrintChange(plan.changes[0], {read_at, absl::StrCat("revision ", *revision)}, view);
      cli::PrintResult(absl::StrCat("Saved in revision ", *revision, ".\n"),
                       PlanJson(plan, {*revision}));
    } else if (absl::IsAborted(revision.status())) {
      client::RangeReader reader(caller, plan.range, 0);
      client::KeyChange theirs{.before = plan.changes[0].before, .after = std::nullopt};
      if (const mvccpb::KeyValue* kv = reader.Peek()) theirs.after = *kv;
      if (reader.status().ok() && (theirs.before || theirs.after)) {
        PrintChange(theirs, {read_at, "another client's change"}, view);
      }
    }
    return cli::WithGrantAdvice(revision.status(),
                                {{cli::KeyGrant::Access::kReadWrite, plan.range}});
  }

  ViewFlags view_;
  std::string message_;
};

}  // namespace

std::vector<cli::Command> EditCommands() {
  return {
      {"edit", "<key>", "Opens the value of a key in your editor",
       "  EDITOR=nano stele edit /config/app.yaml\n\n"
       "If another client changes the key meanwhile, nothing is written and your file is kept.\n"
       "A value without a final line feed stays without one; end with two to add one.\n"
       "On a terminal, JSON on one line is indented for editing, and JSON must stay valid.\n",
       Prepare<EditCommand>}};
}

}  // namespace stele::history
