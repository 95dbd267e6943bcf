#include "src/server/gateway/json_transcoder.h"

#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <cstddef>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "nlohmann/json.hpp"
#include "src/server/gateway/json_leniency.h"

namespace stele::server {
namespace {

namespace pbu = google::protobuf::util;
using nlohmann::json;

constexpr char kUrlPrefix[] = "type.googleapis.com";
constexpr std::size_t kCauseBytesMax = 200;

// Judges the form alone, before protobuf reads the content: protobuf also takes names without
// quotes, and recurses.
class FormCheck : public nlohmann::json_sax<json> {
 public:
  bool null() override { return true; }
  bool boolean(bool /*value*/) override { return true; }
  bool number_integer(json::number_integer_t /*value*/) override { return true; }
  bool number_unsigned(json::number_unsigned_t /*value*/) override { return true; }
  bool number_float(json::number_float_t /*value*/, const json::string_t& /*text*/) override {
    return true;
  }
  bool string(json::string_t& value) override {
    has_line_break_ |=
        value.find('\n') != std::string::npos || value.find('\r') != std::string::npos;
    return true;
  }
  bool binary(json::binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*elements*/) override { return Enter(); }
  bool key(json::string_t& name) override {
    has_nameless_field_ |= name.empty();
    return true;
  }
  bool end_object() override {
    has_complete_message_ = depth_ == 1;
    return Leave();
  }
  bool start_array(std::size_t /*elements*/) override { return Enter(); }
  bool end_array() override { return Leave(); }
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const json::exception& error) override {
    // "[json.exception.parse_error.101] parse error at line 1, column 2: syntax error while ..."
    const std::string what = error.what();
    const std::size_t cause = what.find(": ");
    fault_ = absl::StrCat("malformed JSON at byte ", position, ": ",
                          cause == std::string::npos ? what : what.substr(cause + 2));
    return false;
  }

  const std::string& fault() const { return fault_; }
  bool has_nameless_field() const { return has_nameless_field_; }
  bool has_line_break() const { return has_line_break_; }
  // An object was read to its end, so a fault lies in the text after it.
  bool has_complete_message() const { return has_complete_message_; }

 private:
  bool Enter() {
    if (++depth_ <= kJsonDepthMax) return true;
    fault_ = absl::StrCat("JSON is nested deeper than ", kJsonDepthMax, " levels");
    return false;
  }
  bool Leave() {
    --depth_;
    return true;
  }

  int depth_ = 0;
  bool has_nameless_field_ = false;
  bool has_line_break_ = false;
  bool has_complete_message_ = false;
  std::string fault_;
};

std::string WithoutNamelessFields(std::string_view json_text) {
  return json::parse(json_text,
                     [](int /*depth*/, json::parse_event_t event, json& parsed) {
                       return event != json::parse_event_t::key ||
                              !parsed.get_ref<const std::string&>().empty();
                     })
      .dump();
}

// What protobuf says of a value it cannot take, without all of the value.
absl::Status Refusal(std::string cause) {
  if (cause.size() > kCauseBytesMax) {
    const std::size_t tail = cause.rfind(" for type ");
    const std::string end = tail == std::string::npos || cause.size() - tail > kCauseBytesMax / 2
                                ? std::string()
                                : cause.substr(tail);
    cause = absl::StrCat(cause.substr(0, kCauseBytesMax / 2), "...", end);
  }
  return absl::InvalidArgumentError(cause);
}

}  // namespace

JsonTranscoder::JsonTranscoder()
    : types_(pbu::NewTypeResolverForDescriptorPool(
          kUrlPrefix, google::protobuf::DescriptorPool::generated_pool())) {}

JsonTranscoder::~JsonTranscoder() = default;

absl::StatusOr<std::string> JsonTranscoder::ToMessage(const google::protobuf::Descriptor& type,
                                                      std::string_view json_text) const {
  const std::size_t first = json_text.find_first_not_of(" \t\r\n");
  if (first == std::string_view::npos) return std::string();
  FormCheck form;
  const bool well_formed = json::sax_parse(json_text, &form);
  if (!well_formed && !form.has_complete_message()) return Refusal(form.fault());
  if (json_text[first] == 'n') return std::string();
  absl::StatusOr<std::string> strict;
  if (!well_formed || form.has_line_break()) {
    strict = ToStrictJson(type, json_text);
    if (!strict.ok()) return strict;
    json_text = *strict;
  }
  // protobuf would take an object without a name for an element of the list, or the message, around
  // it. Nobody knows such a field, so it is ignored like others.
  std::string named;
  if (form.has_nameless_field()) json_text = named = WithoutNamelessFields(json_text);

  const std::string url = absl::StrCat(kUrlPrefix, "/", type.full_name());
  const google::protobuf::StringPiece input(json_text.data(), json_text.size());
  std::string message;
  pbu::JsonParseOptions options;
  // Unknown fields are not ignored at first, because protobuf then ignores the unknown names of
  // enums, too.
  auto status = pbu::JsonToBinaryString(types_.get(), url, input, &message, options);
  if (!status.ok() && absl::StrContains(status.ToString(), "Cannot find field")) {
    message.clear();
    options.ignore_unknown_fields = true;
    status = pbu::JsonToBinaryString(types_.get(), url, input, &message, options);
  }
  if (status.ok()) return message;
  return Refusal(std::string(status.message()));
}

absl::StatusOr<std::string> JsonTranscoder::ToJson(const google::protobuf::Descriptor& type,
                                                   std::string_view message) const {
  std::string text;
  pbu::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  const auto status =
      pbu::BinaryToJsonString(types_.get(), absl::StrCat(kUrlPrefix, "/", type.full_name()),
                              std::string(message), &text, options);
  if (status.ok()) return text;
  return absl::InternalError(
      absl::StrCat("the response cannot be encoded as JSON: ", std::string(status.message())));
}

}  // namespace stele::server
