// The templates of `stele render`.
#include <string>

#include "src/raft/check.h"
#include "src/stele/delivery/template.h"
#include "tests/fuzz/fuzz_target.h"

namespace stele::delivery {
namespace {

void Run(std::string_view input) {
  const std::string text(input);
  // As a value, the same text is printed as it is.
  const Snapshot with_text = {.keys = {{"a", text}}};
  STELE_CHECK(Template::Parse("<{{key a}}>", "t")->Render(with_text).value() == "<" + text + ">");

  const absl::StatusOr<Template> parsed = Template::Parse(text, "t");
  if (!parsed.ok()) return;
  Snapshot snapshot = {.keys = {{"a", "web"}, {"b/c", "on"}, {"b/d/e", "\xff"}},
                       .services = {{.path = {"web", "i1"}, .host = "10.0.0.1", .port = 80}}};
  const absl::StatusOr<std::string> output = parsed->Render(snapshot);
  // `render` reads and watches only what the template says that it uses.
  if (!parsed->uses_keys()) snapshot.keys.clear();
  if (!parsed->uses_services()) snapshot.services.clear();
  STELE_CHECK(parsed->Render(snapshot).value_or("failed") == output.value_or("failed"));
}

const fuzz::Registration kTarget("template", Run);

}  // namespace
}  // namespace stele::delivery
