#include "src/server/gateway/json_leniency.h"

#include <sstream>

#include "nlohmann/json.hpp"

namespace stele::server {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

void UnwrapBase64InMessage(const Descriptor& type, nlohmann::json* message);

void UnwrapBase64InField(const FieldDescriptor& field, nlohmann::json* value) {
  if (value->is_array()) {
    for (nlohmann::json& element : *value) UnwrapBase64InField(field, &element);
  } else if (value->is_string() && field.type() == FieldDescriptor::TYPE_BYTES) {
    std::erase_if(value->get_ref<std::string&>(), [](char c) { return c == '\r' || c == '\n'; });
  } else if (field.message_type() != nullptr) {
    UnwrapBase64InMessage(*field.message_type(), value);
  }
}

void UnwrapBase64InMessage(const Descriptor& type, nlohmann::json* message) {
  if (!message->is_object()) return;
  for (const auto& item : message->items()) {
    const FieldDescriptor* field = type.FindFieldByName(item.key());
    if (field == nullptr) field = type.FindFieldByCamelcaseName(item.key());
    if (field != nullptr) UnwrapBase64InField(*field, &item.value());
  }
}

}  // namespace

absl::StatusOr<std::string> ToStrictJson(const Descriptor& type, std::string_view text) {
  std::istringstream input{std::string(text)};
  nlohmann::json message;
  input >> message;
  char next = 0;
  if (input >> next && next == '{') {
    return absl::InvalidArgumentError(
        "malformed JSON: the body has a second message; send each in a request of its own");
  }
  UnwrapBase64InMessage(type, &message);
  return message.dump();
}

}  // namespace stele::server
