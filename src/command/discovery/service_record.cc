#include "src/command/discovery/service_record.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "src/base/status_macros.h"
#include "src/base/text/json_fields.h"

namespace stele {

using text::FromJson;
using text::Json;

namespace {

constexpr size_t kMaxDnsName = 253;

struct SkyDnsValue {
  std::string host;
  int64_t port = 0;
  int64_t priority = 0;
  int64_t weight = 0;
  int64_t ttl = 0;
  std::string text;
  bool mail = false;
  std::optional<Json> tags;
  std::optional<Json> meta;
};

template <typename Visitor>
void Fields(Visitor& field, SkyDnsValue& value) {
  field("host", value.host);
  field("port", value.port);
  field("priority", value.priority);
  field("weight", value.weight);
  field("ttl", value.ttl);
  field("text", value.text);
  field("mail", value.mail);
}

absl::StatusOr<SkyDnsValue> ParseSkyDnsValue(const std::string& text) {
  Json written = Json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!written.is_object()) return absl::InvalidArgumentError("not a JSON object");
  // CoreDNS matches field names in any case.
  Json object = Json::object();
  for (auto field = written.begin(); field != written.end(); ++field) {
    object[absl::AsciiStrToLower(field.key())] = std::move(field.value());
  }
  SkyDnsValue value;
  const std::string problem = FromJson(object, value);
  if (!problem.empty()) return absl::InvalidArgumentError(problem.substr(1));
  // The package naming/endpoints of etcd's Go client writes {"Op":0,"Addr":"HOST:PORT"}.
  if (value.host.empty() && object["addr"].is_string() &&
      !SplitHostAndPort(object["addr"].get<std::string>(), &value.host, &value.port)) {
    return absl::InvalidArgumentError("Addr must be HOST:PORT");
  }
  if (std::max({value.port, value.priority, value.weight}) > UINT16_MAX) {
    return absl::InvalidArgumentError("port, priority and weight must be at most 65535");
  }
  value.tags = std::move(object["tags"]);
  value.meta = std::move(object["meta"]);
  return value;
}

// Returns why some are left out. Earlier releases served a record whatever these fields held.
std::string TakeTags(const Json& tags, ServiceRecord& record) {
  if (tags.is_null()) return "";
  Strings written;
  if (!FromJson(tags, written).empty()) return "tags must be a list of strings";
  std::string flaw;
  for (std::string& tag : written) {
    absl::AsciiStrToLower(&tag);
    if (const std::string problem = TagProblem(tag); problem.empty()) {
      record.tags.push_back(std::move(tag));
    } else {
      flaw = absl::StrCat(Quoted(tag), ": ", problem);
    }
  }
  std::ranges::sort(record.tags);
  record.tags.erase(std::unique(record.tags.begin(), record.tags.end()), record.tags.end());
  return flaw;
}

std::string TakeMeta(const Json& meta, ServiceRecord& record) {
  if (meta.is_null()) return "";
  if (!meta.is_object()) return "meta must be an object";
  std::string flaw;
  for (auto item = meta.begin(); item != meta.end(); ++item) {
    const std::string problem = item->is_string()
                                    ? MetaProblem(item.key(), item->get<std::string>())
                                    : "a value of metadata must be a string";
    if (problem.empty()) {
      record.meta[item.key()] = item->get<std::string>();
    } else {
      flaw = absl::StrCat(Quoted(item.key()), ": ", problem);
    }
  }
  return flaw;
}

absl::StatusOr<std::string> CanonicalHost(const std::string& host) {
  if (!IsIpAddress(host)) {
    const Strings path = PathOfName(host);
    // A name that ends in a number is a mistyped address.
    if (ValidateDnsName(host).ok() && !std::ranges::all_of(path.front(), absl::ascii_isdigit)) {
      return NameOfPath(path);
    }
    return absl::InvalidArgumentError(
        absl::StrCat("host ", Quoted(host), " must be an IP address or a DNS name"));
  }
  in6_addr address = {};
  if (inet_pton(AF_INET6, host.c_str(), &address) != 1) return host;
  std::array<char, INET6_ADDRSTRLEN> text = {};
  return inet_ntop(AF_INET6, &address, text.data(), text.size());
}

}  // namespace

Strings PathOfName(const std::string& name) {
  Strings path = absl::StrSplit(absl::AsciiStrToLower(name), '.', absl::SkipEmpty());
  std::ranges::reverse(path);
  return path;
}

std::string NameOfPath(const Strings& path) {
  return absl::StrJoin(path.rbegin(), path.rend(), ".");
}

absl::Status ValidateDnsName(const std::string& name) {
  const std::string lower = absl::AsciiStrToLower(absl::StripSuffix(name, "."));
  const auto is_label = [](const std::string& text) {
    return !text.empty() && text == DnsLabel(text);
  };
  const Strings labels = absl::StrSplit(lower, '.');
  if (lower.size() <= kMaxDnsName && std::ranges::all_of(labels, is_label)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      Quoted(name), " must be a DNS name: letters, digits, `-` and `_`, with dots between labels"));
}

std::string ServiceRecord::Instance() const { return NameOfPath({path.begin() + 1, path.end()}); }

std::string ServiceRecord::Address() const { return port == 0 ? host : HostAndPort(host, port); }

bool ServiceRecord::HasTag(const std::string& tag) const {
  return std::ranges::binary_search(tags, tag);
}

bool ServiceRecord::IsAt(const Strings& name_path) const {
  return std::ranges::mismatch(name_path, path).in1 == name_path.end();
}

bool ServiceRecord::IsTaggedAs(const Strings& name_path) const {
  return name_path.size() == 2 && name_path[0] == service() && HasTag(name_path[1]);
}

Strings PathOfKey(const std::string& relative_key) {
  Strings path = absl::StrSplit(relative_key, '/', absl::SkipEmpty());
  for (std::string& label : path) label = DnsLabel(label);
  return path;
}

absl::StatusOr<std::optional<ServiceRecord>> DecodeServiceRecord(const std::string& domain,
                                                                 Strings path,
                                                                 const std::string& value,
                                                                 std::string* flaw) {
  if (path.empty() || NameOfPath(path).size() + 1 + domain.size() > kMaxDnsName) {
    return absl::InvalidArgumentError("the key must give a name of at most 253 characters");
  }
  STELE_TRY_ASSIGN(const SkyDnsValue fields, ParseSkyDnsValue(value));
  if (fields.mail || (fields.host.empty() && !fields.text.empty())) return std::nullopt;
  STELE_TRY_ASSIGN(const std::string host, CanonicalHost(fields.host));
  ServiceRecord record = {std::move(path), host, fields.port};
  if (fields.priority != 0) record.priority = fields.priority;
  if (fields.weight != 0) record.weight = fields.weight;
  if (fields.ttl != 0) record.ttl = std::min<int64_t>(fields.ttl, INT32_MAX);
  const std::string of_tags = TakeTags(fields.tags.value_or(Json()), record);
  const std::string of_meta = TakeMeta(fields.meta.value_or(Json()), record);
  if (flaw != nullptr) *flaw = of_tags.empty() ? of_meta : of_tags;
  return record;
}

}  // namespace stele
