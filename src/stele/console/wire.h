// The JSON between the page and the console. Keys, values and page tokens are in base64, and lease
// IDs in hexadecimal, because JSON has neither bytes nor 64-bit integers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "src/stele/config/diff_text.h"
#include "src/stele/config/key_diff.h"

namespace stele::console {

using Json = nlohmann::json;
using Answer = absl::StatusOr<Json>;

// Reads the fields of a request. A missing field is empty, 0 or false. So is a malformed one, and
// status() then names it.
class Fields {
 public:
  Fields(const Json& object, std::shared_ptr<const values::Schema> schema)
      : object_(object), schema_(std::move(schema)) {}

  bool Has(const char* name) const { return object_.contains(name); }
  std::string Text(const char* name);
  std::string Bytes(const char* name);
  std::int64_t Number(const char* name);  // not negative
  bool Flag(const char* name);
  // "key" alone, or with "is_prefix" the keys that begin with it.
  client::KeyRange Range();
  // Values are decoded, and masked without "shows_secrets".
  values::ViewOptions View();

  const absl::Status& status() const { return status_; }

 private:
  // Null if the field is missing, or if it fails `is_right`.
  const Json* Find(const char* name, bool (Json::*is_right)() const noexcept, const char* kind);
  void Reject(const char* name, const char* kind);

  const Json& object_;
  const std::shared_ptr<const values::Schema> schema_;
  absl::Status status_;
};

std::string Encoded(const std::string& bytes);
// Empty for no lease.
std::string LeaseText(std::int64_t lease);

// {"key", "diff", "is_cut"}. The diff is cut after 32 KiB.
Json DiffJson(const client::KeyChange& change, const history::DiffLabels& labels,
              const values::ViewOptions& view);

}  // namespace stele::console
