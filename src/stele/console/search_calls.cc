#include "src/stele/console/search_calls.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "src/base/status_macros.h"
#include "src/base/text/printable.h"
#include "src/base/text/utf8.h"
#include "src/command/own_grants.h"
#include "src/stele/values/kubernetes.h"

namespace stele::console {
namespace {

// One page of a search.
class Search {
 public:
  Search(const std::string& text, values::ViewOptions view)
      : text_(cli::Lowercase(text)), view_(std::move(view)) {
    view_.masks = false;
  }

  // Returns false once the page is full.
  bool Take(const etcdserverpb::RangeResponse& piece) {
    for (const mvccpb::KeyValue& kv : piece.kvs()) {
      if (scanned_ >= kKeysMax || bytes_ >= kBytesMax || keys_.size() >= kMatchesMax) {
        next_page_ = kv.key();
        return false;
      }
      ++scanned_;
      bytes_ += kv.key().size() + kv.value().size();
      if (Matches(kv)) keys_.push_back(Encoded(kv.key()));
    }
    return true;
  }

  void ContinueAt(std::string key) { next_page_ = std::move(key); }

  bool is_full() const { return !next_page_.empty(); }

  Json Result() const {
    return {{"keys", keys_}, {"scanned", scanned_}, {"next_page", Encoded(next_page_)}};
  }

 private:
  static constexpr std::int64_t kKeysMax = 50'000;
  static constexpr std::size_t kBytesMax = std::size_t{32} << 20U;
  static constexpr std::size_t kMatchesMax = 100;

  // Decoding a value takes about this many times as long as reading it.
  static constexpr std::size_t kDecodingCost = 16;

  bool IsIn(const std::string& bytes) const {
    return absl::StrContains(cli::Lowercase(bytes), text_);
  }

  bool Matches(const mvccpb::KeyValue& kv) {
    if (IsIn(kv.key()) || IsIn(kv.value())) return true;
    if (absl::StrContains(text_, "\\x") && IsIn(text::Printable(kv.key()))) return true;
    const std::string& value = kv.value();
    if (!value.starts_with('{') && !value.starts_with('[') && !values::HasKubernetesMagic(value)) {
      return false;
    }
    bytes_ += kDecodingCost * value.size();
    return IsIn(values::ViewOf(kv.key(), value, view_).Text());
  }

  const std::string text_;
  values::ViewOptions view_;
  Json keys_ = Json::array();
  std::int64_t scanned_ = 0;
  std::size_t bytes_ = 0;
  std::string next_page_;
};

absl::Status SearchRange(const client::Caller& caller, const client::KeyRange& range,
                         bool in_values, Search& search) {
  etcdserverpb::RangeRequest request = client::GetOf(range, {.keys_only = !in_values});
  const absl::Status streamed = caller.client->RangeStream(
      request, [&](const etcdserverpb::RangeResponse& piece) { return search.Take(piece); },
      caller.options);
  if (!absl::IsUnimplemented(streamed)) return streamed;
  request.set_limit(in_values ? 200 : 10'000);
  STELE_TRY_ASSIGN(const auto read, caller.client->Range(request, caller.options));
  if (search.Take(read) && read.more()) search.ContinueAt(read.kvs().rbegin()->key() + '\0');
  return absl::OkStatus();
}

}  // namespace

Answer SearchKeys(const client::Caller& caller, Fields& fields) {
  client::KeyRange range = client::KeyRange::Prefix(fields.Bytes("prefix"));
  range.key = std::max(range.key, fields.Bytes("page"));
  Search search(fields.Bytes("text"), fields.View());
  const bool in_values = fields.Flag("in_values");
  if (!fields.status().ok()) return fields.status();
  const absl::Status whole = SearchRange(caller, range, in_values, search);
  if (!absl::IsPermissionDenied(whole)) return whole.ok() ? Answer(search.Result()) : whole;
  STELE_TRY_ASSIGN(const auto parts, cli::ReadableParts(caller, range));
  if (parts.empty()) return whole;
  for (const client::KeyRange& part : parts) {
    if (!search.is_full()) STELE_TRY(SearchRange(caller, part, in_values, search));
  }
  return search.Result();
}

Answer LookUpKey(const client::Caller& caller, Fields& fields) {
  const std::string prefix = fields.Bytes("prefix");
  const std::string text = fields.Bytes("text");
  if (!fields.status().ok()) return fields.status();
  std::set<std::string> candidates = {prefix + text, text};
  if (prefix.empty()) candidates.insert("/" + text);
  Json keys = Json::array();
  for (const std::string& key : candidates) {
    const auto exact = caller.client->Range(
        client::GetOf(client::KeyRange::One(key), {.keys_only = true}), caller.options);
    if (exact.ok() && !exact->kvs().empty()) keys.push_back(Encoded(key));
    if (absl::IsUnavailable(exact.status())) return exact.status();
  }
  return Json{{"keys", std::move(keys)}};
}

}  // namespace stele::console
