// A value, or two versions of it, as lines for people to read. Pure.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "src/stele/values/schema.h"
#include "src/stele/values/tree.h"

namespace stele::values {

// The default shows values as they are stored: as text, or in hex.
struct ViewOptions {
  bool decodes = false;  // JSON and Kubernetes objects are shown field by field
  bool masks = false;
  std::shared_ptr<const Schema> schema = nullptr;  // null: the built-in one
  bool hides_values = false;                       // a change is shown by its key alone
};

enum class Form { kText, kHex, kJson, kYaml, kMasked };

struct View {
  Form form = Form::kText;
  Lines lines = {};
  bool is_masked = false;
  std::string kind = {};  // of a Kubernetes object

  std::string Text() const;
};

// Like kubectl, it leaves out the managedFields of an object in protobuf.
View ViewOf(std::string_view key, const std::string& value, const ViewOptions& options);

struct Comparison {
  View before;
  View after;
  // The fields that differ and are in neither view, such as "generation, managedFields".
  std::string left_out = {};
};

// A side that is null does not exist. The order of JSON's fields and Kubernetes' bookkeeping count
// only if nothing else differs, so values that differ never look the same.
Comparison Compare(std::string_view key, const std::string* before, const std::string* after,
                   const ViewOptions& options);

}  // namespace stele::values
