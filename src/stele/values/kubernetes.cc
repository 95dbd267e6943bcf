#include "src/stele/values/kubernetes.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/text_format.h>
#include <google/protobuf/unknown_field_set.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "src/base/text/printable.h"
#include "src/stele/values/json_text.h"

namespace stele::values {
namespace {

using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::UnknownField;
using google::protobuf::UnknownFieldSet;

Tree LiteralOf(std::string text) { return {.kind = Tree::Kind::kLiteral, .text = std::move(text)}; }
Tree StringOf(std::string text) { return {.kind = Tree::Kind::kString, .text = std::move(text)}; }

bool IsReadable(const std::string& bytes) {
  return text::IsUtf8(bytes) && std::ranges::none_of(bytes, [](unsigned char c) {
           return c < ' ' && c != '\n' && c != '\t' && c != '\r';
         });
}

Tree BytesOf(const std::string& bytes) {
  return IsReadable(bytes) ? StringOf(bytes) : LiteralOf("!!binary " + absl::Base64Escape(bytes));
}

void AddNumbered(const UnknownFieldSet& fields, std::size_t depth, Tree* map);

// The wire format does not tell text from a message. A message's first field is usually a string,
// whose tag is a line feed.
Tree NumberedValue(const UnknownField& field, std::size_t depth) {
  Tree map;
  switch (field.type()) {
    case UnknownField::TYPE_VARINT:
      return LiteralOf(absl::StrCat(static_cast<std::int64_t>(field.varint())));
    case UnknownField::TYPE_FIXED32:
      return LiteralOf(absl::StrCat(field.fixed32()));
    case UnknownField::TYPE_FIXED64:
      return LiteralOf(absl::StrCat(field.fixed64()));
    case UnknownField::TYPE_GROUP:
      AddNumbered(field.group(), depth + 1, &map);
      return map;
    case UnknownField::TYPE_LENGTH_DELIMITED:
      break;
  }
  const std::string& bytes = field.length_delimited();
  UnknownFieldSet inner;
  if ((IsReadable(bytes) && !bytes.starts_with('\n')) || depth >= kNestingMax ||
      !inner.ParseFromString(bytes)) {
    return BytesOf(bytes);
  }
  AddNumbered(inner, depth + 1, &map);
  return map;
}

void AddNumbered(const UnknownFieldSet& fields, std::size_t depth, Tree* map) {
  std::map<int, std::vector<Tree>> by_number;
  for (int i = 0; i < fields.field_count(); ++i) {
    by_number[fields.field(i).number()].push_back(NumberedValue(fields.field(i), depth));
  }
  for (auto& [number, items] : by_number) {
    Tree field = items.size() == 1 ? std::move(items[0])
                                   : Tree{.kind = Tree::Kind::kList, .children = std::move(items)};
    field.name = absl::StrCat(number);
    map->children.push_back(std::move(field));
  }
}

std::string TextIn(const Tree& map, std::string_view name) {
  const auto found = std::ranges::find(map.children, name, &Tree::name);
  return found == map.children.end() ? "" : found->text;
}

std::int64_t NumberIn(const Tree& map, std::string_view name) {
  std::int64_t number = 0;
  return absl::SimpleAtoi(TextIn(map, name), &number) ? number : 0;
}

// Some of apimachinery's types are messages in protobuf, and something simpler in YAML.
Tree Simplified(const google::protobuf::Descriptor& type, Tree map) {
  if (!type.full_name().starts_with("k8s.io.apimachinery.")) return map;
  const std::string& name = type.name();
  if (name == "Time" || name == "MicroTime") {
    if (map.children.empty()) return StringOf("");
    const absl::Time time =
        absl::FromUnixSeconds(NumberIn(map, "seconds")) + absl::Nanoseconds(NumberIn(map, "nanos"));
    return StringOf(absl::FormatTime("%Y-%m-%dT%H:%M:%E*SZ", time, absl::UTCTimeZone()));
  }
  if (name == "Quantity") return StringOf(TextIn(map, "string"));
  if (name == "IntOrString") {
    return NumberIn(map, "type") == 0 ? LiteralOf(absl::StrCat(NumberIn(map, "intVal")))
                                      : StringOf(TextIn(map, "strVal"));
  }
  if ((name == "FieldsV1" || name == "RawExtension") && map.children.size() == 1) {
    if (std::optional<Tree> json = ParseJson(map.children[0].text)) return *std::move(json);
  }
  return map;
}

// Whether Go embeds the field's type, so that YAML has its fields in the parent.
bool IsEmbedded(const FieldDescriptor& field) {
  constexpr std::array<std::string_view, 7> kNames = {"ephemeralContainerCommon",
                                                      "handler",
                                                      "localObjectReference",
                                                      "persistentVolumeSource",
                                                      "probeHandler",
                                                      "rule",
                                                      "volumeSource"};
  return field.message_type() != nullptr && !field.is_repeated() &&
         std::ranges::contains(kNames, field.name());
}

Tree MessageTree(const Message& message);

// `index` is -1 for a field that is not repeated.
Tree FieldValue(const Message& message, const FieldDescriptor& field, int index) {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
    return MessageTree(index < 0 ? reflection.GetMessage(message, &field)
                                 : reflection.GetRepeatedMessage(message, &field, index));
  }
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING) {
    return BytesOf(index < 0 ? reflection.GetString(message, &field)
                             : reflection.GetRepeatedString(message, &field, index));
  }
  std::string text;
  google::protobuf::TextFormat::PrintFieldValueToString(message, &field, index, &text);
  return LiteralOf(text);
}

Tree RepeatedValue(const Message& message, const FieldDescriptor& field) {
  const google::protobuf::Reflection& reflection = *message.GetReflection();
  Tree all{.kind = field.is_map() ? Tree::Kind::kMap : Tree::Kind::kList};
  for (int i = 0; i < reflection.FieldSize(message, &field); ++i) {
    if (!field.is_map()) {
      all.children.push_back(FieldValue(message, field, i));
      continue;
    }
    const Message& entry = reflection.GetRepeatedMessage(message, &field, i);
    all.children.emplace_back(FieldValue(entry, *field.message_type()->map_value(), -1)).name =
        FieldValue(entry, *field.message_type()->map_key(), -1).text;
  }
  if (field.is_map()) std::ranges::stable_sort(all.children, {}, &Tree::name);
  return all;
}

Tree MessageTree(const Message& message) {
  std::vector<const FieldDescriptor*> fields;
  message.GetReflection()->ListFields(message, &fields);
  Tree map;
  for (const FieldDescriptor* field : fields) {
    Tree value =
        field->is_repeated() ? RepeatedValue(message, *field) : FieldValue(message, *field, -1);
    if (IsEmbedded(*field)) {
      std::ranges::move(value.children, std::back_inserter(map.children));
    } else {
      map.children.emplace_back(std::move(value)).name = field->name();
    }
  }
  AddNumbered(message.GetReflection()->GetUnknownFields(message), 0, &map);
  // Go writes every string, also those that are not set, and those that later releases removed.
  std::erase_if(map.children, [](const Tree& field) {
    return field.kind == Tree::Kind::kString && field.text.empty();
  });
  return Simplified(*message.GetDescriptor(), std::move(map));
}

std::string BytesAt(const UnknownFieldSet& fields, int number) {
  for (int i = 0; i < fields.field_count(); ++i) {
    const UnknownField& field = fields.field(i);
    if (field.number() == number && field.type() == UnknownField::TYPE_LENGTH_DELIMITED) {
      return field.length_delimited();
    }
  }
  return "";
}

void MoveField(Tree* map, std::string_view name, std::vector<Tree>* to) {
  const auto found = std::ranges::find(map->children, name, &Tree::name);
  if (found == map->children.end()) return;
  to->push_back(std::move(*found));
  map->children.erase(found);
}

}  // namespace

// After the magic comes a message with the type as field 1 and the object as field 2.
std::optional<Tree> DecodeKubernetes(std::string_view value, const Schema& schema) {
  UnknownFieldSet envelope;
  UnknownFieldSet type;
  UnknownFieldSet fields;
  if (!HasKubernetesMagic(value) || !envelope.ParseFromString(std::string(value.substr(4))) ||
      !type.ParseFromString(BytesAt(envelope, 1))) {
    return std::nullopt;
  }
  const std::string api_version = BytesAt(type, 1);
  const std::string kind = BytesAt(type, 2);
  const std::string raw = BytesAt(envelope, 2);
  if (kind.empty() || !fields.ParseFromString(raw)) return std::nullopt;
  std::unique_ptr<Message> message = schema.New(api_version, kind);
  if (message == nullptr) message = schema.NewPartial();
  Tree object;
  if (message != nullptr && message->ParsePartialFromString(raw)) {
    object = MessageTree(*message);
  } else {
    AddNumbered(fields, 0, &object);
  }
  object.children.insert(object.children.begin(), {{Tree::Kind::kString, "apiVersion", api_version},
                                                   {Tree::Kind::kString, "kind", kind}});
  return object;
}

std::string KindOf(const Tree& tree) {
  return TextIn(tree, "apiVersion").empty() ? "" : TextIn(tree, "kind");
}

std::vector<Tree> TakeBookkeeping(Tree* object) {
  std::vector<Tree> taken;
  Tree* const metadata = object->Find("metadata");
  if (metadata == nullptr || KindOf(*object).empty()) return taken;
  MoveField(metadata, "generation", &taken);
  MoveField(metadata, "managedFields", &taken);
  if (Tree* const annotations = metadata->Find("annotations")) {
    MoveField(annotations, kLastApplied, &taken);
    if (annotations->children.empty()) {
      std::erase_if(metadata->children,
                    [](const Tree& field) { return field.name == "annotations"; });
    }
  }
  return taken;
}

}  // namespace stele::values
