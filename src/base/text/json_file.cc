#include "src/base/text/json_file.h"

#include <algorithm>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace stele::text {
namespace {

constexpr std::size_t kJsonNodesMax = 1'000'000;
constexpr std::size_t kJsonDepthMax = 64;

// Stops the parser at a limit.
class JsonTree final : public nlohmann::json_sax<nlohmann::json> {
 public:
  bool null() override { return Add({Node::Kind::kNull, 0, key_}); }
  bool boolean(bool value) override { return Scalar(value ? "true" : "false"); }
  // Only a number with a minus sign comes here.
  bool number_integer(number_integer_t value) override {
    return Scalar(value == 0 ? "-0" : std::to_string(value));
  }
  bool number_unsigned(number_unsigned_t value) override { return Scalar(std::to_string(value)); }
  bool number_float(number_float_t /*value*/, const string_t& text) override {
    return Scalar(text);
  }
  bool string(string_t& value) override { return Scalar(value); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool start_object(std::size_t /*size*/) override { return Open(Node::Kind::kMap); }
  bool start_array(std::size_t /*size*/) override { return Open(Node::Kind::kList); }
  bool end_object() override { return Close(); }
  bool end_array() override { return Close(); }
  bool key(string_t& value) override {
    key_ = value;
    return true;
  }
  bool parse_error(std::size_t position, const std::string& /*token*/,
                   const nlohmann::detail::exception& /*error*/) override {
    error_position_ = position;
    return false;
  }

  Node TakeDocument() { return std::move(open_.front().children.at(0)); }
  // The offset behind the first token that is not JSON, or 0.
  std::size_t error_position() const { return error_position_; }

 private:
  bool Scalar(std::string text) { return Add({Node::Kind::kScalar, 0, key_, std::move(text)}); }
  bool Add(Node node) {
    open_.back().children.push_back(std::move(node));
    return ++node_count_ <= kJsonNodesMax;
  }
  bool Open(Node::Kind kind) {
    open_.push_back({kind, 0, key_});
    return open_.size() <= kJsonDepthMax;
  }
  bool Close() {
    Node done = std::move(open_.back());
    open_.pop_back();
    return Add(std::move(done));
  }

  std::size_t node_count_ = 0;
  std::vector<Node> open_ = {Node{Node::Kind::kList}};
  std::string key_;
  std::size_t error_position_ = 0;
};

}  // namespace

Node ParseJsonFile(const std::string& text, const std::string& file, Report& report) {
  JsonTree json;
  if (nlohmann::json::sax_parse(text, &json, nlohmann::json::input_format_t::json,
                                /*strict=*/true, /*ignore_comments=*/true)) {
    return json.TakeDocument();
  }
  if (json.error_position() == 0) {
    report.Error({file}, absl::StrCat("has more than ", kJsonNodesMax, " values or ", kJsonDepthMax,
                                      " levels; split it"));
    return {};
  }
  const std::string_view read = std::string_view(text).substr(0, json.error_position());
  report.Error(
      {file, 1 + static_cast<int>(std::ranges::count(read, '\n'))},
      absl::StrCat("invalid JSON at column ", read.size() - (read.rfind('\n') + 1),
                   "; check the commas, quotes and brackets before it; a last item has no comma"));
  return {};
}

}  // namespace stele::text
