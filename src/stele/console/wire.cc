#include "src/stele/console/wire.h"

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"

namespace stele::console {

void Fields::Reject(const char* name, const char* kind) {
  status_.Update(absl::InvalidArgumentError(absl::StrCat("\"", name, "\" must be ", kind)));
}

const Json* Fields::Find(const char* name, bool (Json::*is_right)() const noexcept,
                         const char* kind) {
  const auto found = object_.find(name);
  if (found == object_.end()) return nullptr;
  if (((*found).*is_right)()) return &*found;
  Reject(name, kind);
  return nullptr;
}

std::string Fields::Text(const char* name) {
  const Json* const field = Find(name, &Json::is_string, "a string");
  return field == nullptr ? "" : field->get<std::string>();
}

std::string Fields::Bytes(const char* name) {
  std::string bytes;
  if (!absl::Base64Unescape(Text(name), &bytes)) Reject(name, "in base64");
  return bytes;
}

std::int64_t Fields::Number(const char* name) {
  constexpr char kKind[] = "a whole number from 0 to 2^53";
  const Json* const field = Find(name, &Json::is_number_unsigned, kKind);
  if (field == nullptr) return 0;
  if (field->get<std::uint64_t>() <= std::uint64_t{1} << 53U) return field->get<std::int64_t>();
  Reject(name, kKind);
  return 0;
}

bool Fields::Flag(const char* name) {
  const Json* const field = Find(name, &Json::is_boolean, "true or false");
  return field != nullptr && field->get<bool>();
}

client::KeyRange Fields::Range() {
  const std::string key = Bytes("key");
  if (Flag("is_prefix")) return client::KeyRange::Prefix(key);
  if (key.empty()) Reject("key", "at least one byte long");
  return client::KeyRange::One(key);
}

values::ViewOptions Fields::View() {
  return {.decodes = true, .masks = !Flag("shows_secrets"), .schema = schema_};
}

std::string Encoded(const std::string& bytes) { return absl::Base64Escape(bytes); }

std::string LeaseText(std::int64_t lease) {
  return lease == 0 ? "" : absl::StrCat(absl::Hex(lease, absl::kZeroPad16));
}

Json DiffJson(const client::KeyChange& change, const history::DiffLabels& labels,
              const values::ViewOptions& view) {
  constexpr std::size_t kDiffBytesMax = std::size_t{32} << 10U;
  const std::string diff = history::UnifiedDiff(change, labels, view);
  return {{"key", Encoded(change.key())},
          {"diff", diff.substr(0, kDiffBytesMax)},
          {"is_cut", diff.size() > kDiffBytesMax}};
}

}  // namespace stele::console
