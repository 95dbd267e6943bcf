// Stored values as history, diffs and the editor show them.
#include <algorithm>
#include <string>

#include "src/raft/check.h"
#include "src/stele/values/json_text.h"
#include "src/stele/values/view.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::values {
namespace {

bool HaveSameLines(const Lines& one, const Lines& other) {
  return std::ranges::equal(one, other, {}, &Line::compared, &Line::compared);
}

void CheckEditing(const std::string& original, const std::string& typed) {
  std::string saved = ForEditing(original);
  STELE_CHECK(AfterEditing(original, &saved).ok() && saved == original);
  saved = typed;
  const absl::Status status = AfterEditing(original, &saved);
  if (const std::optional<Tree> wanted = ParseJson(typed)) {
    STELE_CHECK(status.ok());
    STELE_CHECK(HaveSameLines(JsonLines(ParseJson(saved).value()), JsonLines(*wanted)));
  }
}

// The input is options, the place and the new value of one byte, and a value.
void Run(std::string_view bytes) {
  fuzz::Input input(bytes);
  const unsigned flags = input.TakeByte();
  const std::size_t place = input.TakeByte();
  const std::string_view replacement = input.Take(1);
  const std::string before(input.rest());
  std::string after = before;
  after.replace(place % (before.size() + 1), (flags & 8U) != 0 ? 0 : 1, replacement);

  const ViewOptions options{.decodes = (flags & 1U) != 0, .masks = (flags & 2U) != 0};
  const std::string_view key = (flags & 4U) != 0 ? "/secrets/a" : "/a";
  const View view = ViewOf(key, before, options);
  STELE_CHECK(view.form != Form::kText || view.is_masked || view.Text() == before);
  const Comparison views = Compare(key, &before, &after, options);
  STELE_CHECK(HaveSameLines(views.before.lines, views.after.lines) == (before == after));
  CheckEditing(before, after);
}

const fuzz::Registration kTarget("value_view", Run);

}  // namespace
}  // namespace stele::values
